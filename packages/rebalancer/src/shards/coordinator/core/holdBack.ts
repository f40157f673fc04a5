/**
 * Keeps one shard from ending every process in turn, as it does if its `run` or an alarm uses up all memory.
 *
 * The coordinator counts, for each shard, the owners in a row that have died soon after they got it. A process that
 * restarts often gets all the shards of its former run, so shards 0 to 7 may all reach three because of shard 5. The
 * coordinator then holds 4 to 7 back for a moment. The owner of 0 to 3 lives, which clears their counts. 4 to 7 start,
 * and their owner dies, so 6 and 7 are held back, and so on. Shard 5 is there at every death, so it always has the
 * highest count. Once no other shard has that count, it alone is held back, for longer each time.
 *
 * The shard may end the coordinator's own process too. So each response carries the counts, and the hosts hand them to
 * the next coordinator. Shards with state are left out, because their standbys are placed apart.
 */
import type { Renewal } from "../../core/messages.ts"
import type { CoordinatorState, CoordinatorTurn } from "./coordinatorState.ts"
import { clearTarget, ownerOfShard, type Space, type SpaceHost } from "./space.ts"

/** A later death is not put down to a shard. */
const soonMillis = 10_000

const deathsMax = 3

/** The first is also the pause of a half, and leaves the other half time to prove harmless. */
const pauseMillis = { first: 15_000, longest: 300_000 }

/** More counts would not fit a message, and a part of them could lack the shard that matters. */
const toldMax = 256

const hasLived = (space: Space, host: SpaceHost, shard: number): boolean =>
  host.seenAtMillis - space.sinceMillis[shard]! >= soonMillis

/** Call it with the shards of a host whose leases have expired, while it still counts as their owner. */
export const noteDeath = (
  turn: CoordinatorTurn,
  space: Space,
  host: SpaceHost,
  shards: ReadonlyArray<number>
): void => {
  for (const shard of shards) if (hasLived(space, host, shard)) space.deaths.delete(shard)
  const recent = shards.filter(
    (shard) => space.deaths.has(shard) || (space.causes[shard] !== "found" && !hasLived(space, host, shard))
  )
  countDeath(turn, space, recent, turn.nowMillis)
  space.lastDeath = { run: host.run, shards: recent }
}

const countDeath = (
  { effects }: CoordinatorTurn,
  space: Space,
  shards: ReadonlyArray<number>,
  freeAtMillis: number
) => {
  if (space.copies !== undefined) return
  let most = 0
  for (const shard of shards) {
    const deaths = (space.deaths.get(shard) ?? 0) + 1
    space.deaths.set(shard, deaths)
    most = Math.max(most, deaths)
  }
  if (most < deathsMax) return
  const suspects = shards.filter((shard) => space.deaths.get(shard) === most)
  const isKnown = suspects.length === 1
  const millis = Math.min(pauseMillis.first * 2 ** (isKnown ? most - deathsMax : 0), pauseMillis.longest)
  const held = suspects.slice(suspects.length >> 1)
  for (const shard of held) hold(space, shard, freeAtMillis + millis)
  effects.push({ _tag: "HeldBack", space: space.settings.name, shards: held, millis, isKnown })
}

const hold = (space: Space, shard: number, untilMillis: number): void => {
  space.heldBack.set(shard, untilMillis)
  // Its owner may have died while it was stopping for a move.
  space.moving.delete(shard)
  clearTarget(space, shard)
}

const release = (space: Space, shard: number): void => {
  if (space.heldBack.delete(shard)) space.isPlanDue = true
}

/** Clears the counts of shards that have proved harmless, and ends the pauses that are over. */
export const reviewDeaths = (turn: CoordinatorTurn, space: Space): void => {
  const { nowMillis, state } = turn
  for (const shard of space.deaths.keys()) {
    const owner = ownerOfShard(space, shard)
    if (owner !== undefined && hasLived(space, owner, shard)) space.deaths.delete(shard)
  }
  for (const [shard, untilMillis] of space.heldBack) if (nowMillis >= untilMillis) release(space, shard)

  // The shards that no host reports have died with the previous coordinator. The hosts must hear of that before they start.
  const freeAtMillis = state.unreportedAreFreeAtMillis
  if (space.succession !== "open" || nowMillis < freeAtMillis - noticeMillis(state)) return
  space.succession = "counted"
  if (nowMillis >= freeAtMillis || state.outageEndsAtMillis !== undefined) return
  const unreported = [...space.tokens.keys()].filter((shard) => space.tokens[shard] === 0 && !space.heldBack.has(shard))
  countDeath(turn, space, unreported, freeAtMillis)
}

/** Within this time, each host renews once. */
const noticeMillis = ({ timing }: CoordinatorState): number => 1.5 * timing.intervalMillis

/** Takes in what a renewal says about deaths: that its host has not died after all, or the counts of a predecessor. */
export const takeDeaths = ({ nowMillis, state }: CoordinatorTurn, space: Space, renewal: Renewal): void => {
  const { deaths = [], run, table } = renewal
  if (space.lastDeath?.run === run) {
    for (const shard of space.lastDeath.shards) {
      space.deaths.delete(shard)
      release(space, shard)
    }
    space.lastDeath = undefined
  }
  const freeAtMillis = state.unreportedAreFreeAtMillis
  if (table.version === 0 || table.term === state.term || space.succession === "counted" || nowMillis >= freeAtMillis)
    return
  space.succession = "open"
  for (const [shard, count, heldMillis] of deaths) {
    if (count <= (space.deaths.get(shard) ?? 0) || shard >= space.settings.shards) continue
    space.deaths.set(shard, count)
    if (heldMillis > 0 && space.owners[shard] === -1) hold(space, shard, freeAtMillis + heldMillis)
  }
}

/** The counts for a response. A pause counts as over a little early, because the shard may end this process at once. */
export const tellDeaths = (state: CoordinatorState, space: Space, nowMillis: number): Pick<Renewal, "deaths"> => {
  if (space.deaths.size === 0 || space.deaths.size > toldMax) return {}
  const heldMillis = (shard: number): number => {
    const left = (space.heldBack.get(shard) ?? -Infinity) - Math.max(nowMillis, state.unreportedAreFreeAtMillis)
    return left > noticeMillis(state) ? Math.round(left) : 0
  }
  return { deaths: Array.from(space.deaths, ([shard, count]) => [shard, count, heldMillis(shard)]) }
}

/** Why the shard has no owner, if it is held back. */
export const whyHeldBack = ({ deaths, heldBack }: Space, shard: number, nowMillis: number): string | undefined => {
  const untilMillis = heldBack.get(shard)
  if (untilMillis === undefined) return undefined
  const seconds = Math.max(0, Math.ceil((untilMillis - nowMillis) / 1000))
  return `it is held back for ${seconds} s more, because ${deaths.get(shard)} owners in a row have died soon after they got it`
}
