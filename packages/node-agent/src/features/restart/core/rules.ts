/** What `status` says about a restart. */
import { rule, type RuleInfo } from "@coterie/election/rules"

import { about } from "../../../runtime/status/core/rules.ts"
import type { Unfinished } from "../responses.ts"

export const stopped = rule({
  code: "restart.stopped",
  level: "note",
  detect: ({ inTurn, silentMs, started }: Pick<Unfinished, "inTurn" | "silentMs" | "started">) =>
    silentMs === undefined && started !== undefined && inTurn !== undefined ? [about(started.node)] : [],
  summary: ({ subject }) => `a restart has stopped at ${subject}, so the agents move nothing to that node`,
  remedy: "repeat the same coterie restart, or run coterie restart --cancel",
  page: {
    meaning:
      "A restart stopped after your command had begun. The node may still go down, so it keeps its turn: it gets no leadership or replicas, and no slots move at all.",
    seen: "`status` asks the agents' leader for the stored restart. One that was killed counts as stopped after 20 s.",
    remedy: "Repeat the same `coterie restart` to resume, or run `coterie restart --cancel`."
  }
})

export const restartRules: ReadonlyArray<RuleInfo> = [stopped]
