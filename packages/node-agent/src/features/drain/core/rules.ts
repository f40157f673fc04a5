/** What `status` says about the stored intents. */
import { rule, type RuleInfo } from "@coterie/election/rules"

export const unreadableIntent = rule({
  code: "agent.unreadableIntent",
  level: "problem",
  detect: (details: ReadonlyArray<string>) =>
    details.map((detail) => ({ members: [], subject: detail.split(" cannot ")[0], detail })),
  summary: ({ detail }) => detail,
  remedy: "upgrade the agents to the release that stored it; until then, the moves that depend on it wait",
  page: {
    meaning:
      "The agents' leader cannot tell which nodes are being restarted or taken out. No replica moves while the restart or the decommissions are unreadable, and no leader or slot moves while the restart is.",
    seen: "The leader cannot decode the restart, the decommissions or the list of agents that an earlier leader has stored.",
    remedy: "A later release has probably stored it. Upgrade every agent to that release."
  }
})

export const drainRules: ReadonlyArray<RuleInfo> = [unreadableIntent]
