/** The findings about the placement of primaries. */
import { rule, shellWord } from "@coterie/election/rules"

import type { WantedFailover } from "../../../engines/EnginePrimaries.ts"

/** What the agents' leader knows about the placement. */
interface PlacementFacts {
  readonly wanted: ReadonlyArray<
    Pick<WantedFailover, "command" | "reason" | "to" | "veto"> & { readonly group: { readonly name: string } }
  >
  readonly mode: "advise" | "act"
  /** Why the last automatic failover failed. */
  readonly failure: string | undefined
  readonly isPreference: boolean
}

/** Failovers with the same reason are the steps of one plan, and so one finding. */
const plansIn = ({ wanted }: PlacementFacts) =>
  [...Map.groupBy(wanted, ({ reason }) => reason)].map(([reason, steps]) => {
    const members = steps.map(({ to }) => to)
    const role = steps.length === 1 ? "be a primary" : "become primaries"
    return { members, steps, advice: `${members.join(" and then ")} should ${role}, because ${reason}` }
  })

const misplaced = rule({
  code: "primaries.misplaced",
  level: "note",
  page: {
    meaning:
      "A failover would place the primaries better. In a Cluster, it would spread them more evenly over hosts and zones. Under Sentinel, a replica has a better `replica-priority` than its primary.",
    seen: "The agents' leader compares the servers' roles with their hosts, zones and priorities.",
    remedy:
      "Run the command in the finding, or set `primaries.mode: act`. With `act`, `coterie why group NAME` says what the agents are waiting for."
  },
  detect: plansIn,
  summary: ({ advice }) => advice,
  remedy: ({ steps: [first] }, { mode }) =>
    mode === "act"
      ? (first?.veto ?? `coterie why group ${shellWord(first?.group.name ?? "")} says when`)
      : "primaries.mode is advise, so set it to act, or run",
  command: ({ steps }, { mode }) => (mode === "act" ? undefined : steps.map(({ command }) => command).join(" && "))
})

const failoverFailed = rule({
  code: "primaries.failoverFailed",
  level: "problem",
  explains: [misplaced.code],
  page: {
    meaning:
      "The agents tried to promote a replica, and the failover failed. Under Sentinel this is only a note, because the priorities are only a preference.",
    seen: "The agents' leader remembers its last attempt.",
    remedy:
      "Fix the cause that the finding names. The agents try again after `primaries.cooldown`, and back off for up to 1 h if writes were paused. Under Sentinel, they don't repeat a handover that paused writes: run `coterie leader GROUP --transfer NODE`."
  },
  detect: (facts: PlacementFacts) =>
    facts.failure === undefined
      ? []
      : plansIn(facts).map((plan) => Object.assign(plan, { level: facts.isPreference ? "note" : "problem" } as const)),
  summary: ({ advice }, { failure }) => `${advice}; but the last attempt failed: ${failure}`,
  remedy: ({ steps: [first] }) => first?.veto
})

export const primariesRules = [failoverFailed, misplaced]
