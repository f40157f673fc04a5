/**
 * Keeps one shard from ending every process in turn, as it does if its `run` or an alarm uses up all memory.
 *
 * A shard is suspect when three owners in a row have died soon after they got it. But a process that restarts usually
 * gets all the shards of its former run, so shards 0 to 7 may all be suspect because of shard 5. The coordinator
 * therefore gives out 0 to 3, and holds 4 to 7 back. When the owners of 0 to 3 have lived long enough, it gives out 4
 * and 5. Their owner dies, so 6 and 7 are free to go, and the search goes on with 4 and 5. The shard that is left is
 * held back, and tried again after growing pauses.
 *
 * A new coordinator starts to count again. Shards with state are left out, because their standbys are placed apart.
 */
import type { CoordinatorTurn } from "./coordinatorState.ts"
import { clearTarget, ownerOfShard, type Space, type SpaceHost, type Suspicion } from "./space.ts"

/** A later death is not put down to a shard. */
const soonMillis = 10_000

export const deathsMax = 3

const pauseMillis = { first: 30_000, longest: 300_000 }

const isNew = (space: Space, host: SpaceHost, shard: number): boolean =>
  space.causes[shard] !== "found" && host.seenAtMillis - space.sinceMillis[shard]! < soonMillis

/** Call it with the shards of a host whose leases have expired, while it still counts as their owner. */
export const noteDeath = (
  turn: CoordinatorTurn,
  space: Space,
  host: SpaceHost,
  shards: ReadonlyArray<number>
): void => {
  if (space.copies !== undefined) return
  const recent = new Set(shards.filter((shard) => isNew(space, host, shard)))
  const confirmed = [...space.suspicions].filter(({ running }) => running.some((shard) => recent.has(shard)))
  for (const shard of shards) {
    const before = space.causes[shard] === "dead" ? space.deaths[shard]! : 0
    space.deaths[shard] = recent.has(shard) && confirmed.length === 0 ? before + 1 : 0
  }
  for (const suspicion of confirmed)
    narrow(
      turn,
      space,
      suspicion,
      suspicion.running.filter((shard) => recent.has(shard))
    )
  const suspects = shards.filter((shard) => space.deaths[shard]! >= deathsMax)
  if (suspects.length > 0) narrow(turn, space, { running: [], held: [], pauses: 0, untilMillis: Infinity }, suspects)
}

/** One of these shards has caused a death. */
const narrow = (turn: CoordinatorTurn, space: Space, suspicion: Suspicion, suspects: ReadonlyArray<number>): void => {
  const [shard = 0, other] = suspects
  if (other !== undefined) return tryHalf(space, suspicion, suspects)
  const millis = Math.min(pauseMillis.first * 2 ** suspicion.pauses++, pauseMillis.longest)
  hold(space, suspicion, [], suspects)
  suspicion.untilMillis = turn.nowMillis + millis
  turn.effects.push({ _tag: "HeldBack", space: space.settings.name, shard, millis })
}

const tryHalf = (space: Space, suspicion: Suspicion, suspects: ReadonlyArray<number>): void => {
  const half = Math.ceil(suspects.length / 2)
  hold(space, suspicion, suspects.slice(0, half), suspects.slice(half))
}

const hold = (
  space: Space,
  suspicion: Suspicion,
  running: ReadonlyArray<number>,
  held: ReadonlyArray<number>
): void => {
  for (const shard of suspicion.held) space.heldBack.delete(shard)
  for (const shard of held) {
    space.heldBack.add(shard)
    // Its owner may have died while it was stopping for a move.
    space.moving.delete(shard)
    clearTarget(space, shard)
  }
  Object.assign(suspicion, { running, held, untilMillis: Infinity })
  if (running.length === 0 && held.length === 0) space.suspicions.delete(suspicion)
  else space.suspicions.add(suspicion)
  space.isPlanDue = true
}

/** Gives out more of the suspects, once those that are running have proved harmless or a pause is over. */
export const trySuspects = ({ nowMillis }: CoordinatorTurn, space: Space): void => {
  const isHarmless = (shard: number): boolean => {
    const owner = ownerOfShard(space, shard)
    return owner !== undefined && !isNew(space, owner, shard)
  }
  for (const suspicion of space.suspicions) {
    const { held, running, untilMillis } = suspicion
    if (running.length === 0 ? nowMillis >= untilMillis : running.every(isHarmless)) tryHalf(space, suspicion, held)
  }
}

/** Why the shard has no owner, if it is held back. */
export const whyHeldBack = ({ heldBack, suspicions }: Space, shard: number, nowMillis: number): string | undefined => {
  if (!heldBack.has(shard)) return undefined
  const paused = [...suspicions].find(({ held, running }) => running.length === 0 && held[0] === shard)
  return paused === undefined
    ? "it is held back while the coordinator finds out which shard makes its owners die"
    : `it is held back for ${Math.max(0, Math.ceil((paused.untilMillis - nowMillis) / 1000))} s more, because its owners die soon after they get it`
}
