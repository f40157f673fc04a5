/** What the elected agent does about a primary that is not on the preferred server: it advises, and with `primaries.mode: act` it hands over. */
import type { EngineReading } from "@coterie/election"
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Schedule } from "effect"

import { placementHold } from "../../../engines/valkey/primaries/core/placementHold.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { Groups } from "../../groups/Groups.ts"
import type { SlotsConfig } from "../config.ts"
import { objectionTo, type Preference, preferenceIn } from "./core/preferences.ts"
import type { HandOvers } from "./makeHandOvers.ts"
import { type LeaderWatch, primariesIn } from "./watchLeaders.ts"

const wantedIn = (reading: EngineReading): ReadonlyArray<Preference> =>
  primariesIn(reading).flatMap((group) => preferenceIn(group) ?? [])

/** Places the primaries whenever this agent leads, until the scope closes. */
export const makePlacer = Effect.fnUntraced(function* (
  watch: LeaderWatch,
  handOvers: HandOvers,
  settings: () => SlotsConfig["primaries"]
) {
  const [agents, overrides, { history }] = [yield* AgentElection, yield* Overrides, yield* Groups]
  /** The leader before may have started a handover just now. */
  let leadsSinceMillis = -Infinity
  let failures = { count: 0, detail: "" }

  const waitsFor = Effect.fnUntraced(function* (wanted: Preference, reading: EngineReading) {
    if (yield* handOvers.hasFailed(wanted.group))
      return `a handover paused writes and failed, so the agents don't try again; fix the cause, and run coterie leader ${wanted.group.name} --transfer ${wanted.to}`
    const [now, cooldownMillis] = [yield* monotonicMillis, Duration.toMillis(settings().cooldown)]
    const hold = placementHold({
      mode: settings().mode,
      cooldownMillis,
      isLeader: yield* agents.election?.isLeader ?? Effect.succeed(false),
      isPaused: (yield* overrides.current).paused !== null,
      quietMillis: now - Math.max(leadsSinceMillis, watch.changedAtMillis(), handOvers.askedAtMillis()),
      timeouts: failures.count
    })
    const currentFor = (member: string) => now - watch.currentSince(member)
    return hold ?? objectionTo(wanted, { reading, history: yield* history.all, currentFor, cooldownMillis })
  })

  const firstDue = Effect.fnUntraced(function* (reading: EngineReading) {
    for (const wanted of wantedIn(reading))
      if ((yield* waitsFor(wanted, reading)) === undefined) return wanted
    return undefined
  })

  const step = Effect.gen(function* () {
    if (wantedIn(watch.latest()).length === 0) failures = { count: 0, detail: "" }
    if ((yield* firstDue(watch.latest())) === undefined) return
    const reading = yield* watch.fresh
    const due = yield* firstDue(reading)
    if (due === undefined) return
    yield* Effect.match(handOvers.run({ reading, ...due }, { kind: "locality", reason: due.reason }), {
      onSuccess: () => void (failures = { count: 0, detail: "" }),
      onFailure: ({ detail }) => void (failures = { count: failures.count + 1, detail })
    })
  })

  yield* agents.whileLeading(
    Effect.gen(function* () {
      leadsSinceMillis = yield* monotonicMillis
      yield* Effect.repeat(Effect.ignore(handOvers.turn.withPermits(1)(step)), Schedule.spaced("2 seconds"))
    })
  )

  /** The handovers that would place the primaries better, each with what it waits for. */
  return Effect.fnUntraced(function* (reading: EngineReading) {
    const lastFailure = failures.count === 0 ? "" : `; the last attempt failed: ${failures.detail}`
    return yield* Effect.forEach(wantedIn(reading), (wanted) =>
      Effect.map(waitsFor(wanted, reading), (hold) => ({
        ...wanted,
        waitsFor: hold === undefined ? undefined : hold + lastFailure
      }))
    )
  })
})
