/** Asks each local replica about its group, without calling another node. */
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Option } from "effect"

import { type GroupObservation, observeGroup } from "../../../engines/groups/Observation.ts"
import { readGroup } from "../../../engines/groups/readGroups.ts"
import type { OpenEngine } from "../../../runtime/engines/OpenEngines.ts"
import type { Groups } from "../../groups/Groups.ts"
import type { Settings } from "../config.ts"
import type { LocalView } from "../model/nodeCalls.ts"
import type { Listed } from "./checkedHost.ts"

interface ViewInputs {
  readonly engine: OpenEngine
  readonly observe: Groups["Service"]["observe"]
  readonly settings: Settings
}

/** The views change only when the caller asks for that, so that it can keep the store in step with them. */
export const makeViews = ({ engine, observe, settings }: ViewInputs) => {
  const views = new Map<string, { readonly atMillis: number; readonly seen: GroupObservation | undefined }>()
  const note = (group: string, atMillis: number, seen: GroupObservation | undefined) => {
    if ((views.get(group)?.atMillis ?? -Infinity) <= atMillis) views.set(group, { atMillis, seen })
  }
  const read = Effect.fnUntraced(function* (group: string) {
    const atMillis = yield* monotonicMillis
    const { groups } = engine.session()
    const status = groups && Option.getOrUndefined(yield* Effect.option(readGroup(groups, group)))
    note(group, atMillis, status && observeGroup(status, undefined))
  })
  return {
    /** Reads one group now. */
    read,
    /**
     * Takes the views from the agent's observation, and reads only the groups that it lacks: their replicas may have
     * just started.
     */
    follow: Effect.fnUntraced(function* (replicas: Listed) {
      const unseen = new Set(replicas.filter(({ isRunning }) => isRunning).map(({ group }) => group))
      for (const group of views.keys()) if (!unseen.has(group)) views.delete(group)
      const { groups, seenAtMillis } = yield* observe(Duration.toMillis(settings().interval) / 2)
      for (const seen of groups)
        if (seen.trouble === undefined && unseen.delete(seen.group)) note(seen.group, seenAtMillis, seen)
      yield* Effect.forEach(unseen, read, { concurrency: 16, discard: true })
    }),
    hasAlarm: (group: string): boolean => (views.get(group)?.seen?.alarms ?? []).length > 0,
    of: ({ group, name }: { readonly group: string; readonly name: string }): LocalView | undefined => {
      const seen = views.get(group)?.seen
      return seen?.self === name ? viewOf(seen) : undefined
    }
  }
}

const viewOf = ({ leader, nonVoters, term = 0, voters }: GroupObservation): LocalView => ({
  leader,
  term,
  voters: voters.map(({ id }) => id),
  learners: nonVoters.map(({ id }) => id),
  peers: [...voters, ...nonVoters].map(({ address, id }) => ({ name: id, address }))
})
