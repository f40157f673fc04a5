/** What `status` says about decommissions and replacements. */
import { rule, type RuleInfo } from "@coterie/election/rules"

import type { Blocker } from "../../../engines/MemberRemover.ts"
import { about } from "../../../runtime/status/core/rules.ts"
import type { VoteObstacle } from "../votes/core/nextVoteStep.ts"

/** The operation that is in progress. */
interface Running {
  readonly node: string
  /** The command line that shows it. */
  readonly command: string
  readonly blockers: ReadonlyArray<Blocker>
  /** The new node that the operator must start. */
  readonly newcomer: string | undefined
}

export const blocked = rule({
  code: "decommission.blocked",
  level: "problem",
  detect: ({ blockers, node }: Running) =>
    blockers.map((blocker, index) => Object.assign(about(index === 0 ? node : `${node} (${index + 1})`), blocker)),
  summary: ({ problem }, { command }) => `${command} is blocked: ${problem}`,
  remedy: ({ remedy }) => remedy,
  page: {
    meaning: "A decommission or a replacement cannot take its next step safely.",
    seen: "The agents' leader checks the cluster before each step.",
    remedy: "Fix the cause that the finding names, and the operation continues. `--cancel` ends it."
  }
})

export const awaitsStart = rule({
  code: "decommission.awaitsStart",
  level: "note",
  detect: ({ newcomer }: Running) => (newcomer === undefined ? [] : [about(newcomer)]),
  summary: ({ subject }) => `${subject} must be started`,
  remedy: (_, { command }) => `${command} prints the command`,
  page: {
    meaning: "A replacement is waiting for you to start the new node.",
    seen: "The new node has not joined the engine yet.",
    remedy: "Run the same `coterie replace` again, and start the node with the command that it prints."
  }
})

export const returned = rule({
  code: "decommission.returned",
  level: "problem",
  detect: ({ node, places }: { readonly node: string; readonly places: ReadonlyArray<string> }) =>
    places.length === 0 ? [] : [about(node)],
  summary: (_, { node, places }) => `${node} was decommissioned, and is back in ${places.join(" and ")}`,
  remedy: (_, { node }) =>
    `run coterie decommission ${node} again and then stop its engine, or keep it with coterie recommission ${node}`,
  page: {
    meaning: "A node that was removed has been started again, and has rejoined the engine.",
    seen: "The agents' leader reads the engine's members every 10 s.",
    remedy: "Decommission the node again and stop its engine, or keep it with `coterie recommission`."
  }
})

export const stillVoter = rule({
  code: "decommission.stillVoter",
  level: "problem",
  detect: (voters: ReadonlyArray<string>) => voters.map(about),
  summary: ({ subject }) => `${subject} is decommissioned and down, but still a listed voter`,
  remedy: "take it out of membership.peers and election.voters on every agent",
  page: {
    meaning: "The agents' election still counts on a node that has left, so it tolerates fewer failures.",
    seen: "The node is decommissioned, its agent is down, and the agents' list still has it as a voter.",
    remedy: "Take it out of `membership.peers` and `election.voters` on every agent."
  }
})

export const voteBlocked = rule({
  code: "agent.voteBlocked",
  level: "note",
  detect: ({ voter }: VoteObstacle) => [
    voter === undefined ? { members: [], level: "problem" as const } : about(voter)
  ],
  summary: (_, { problem, voter }) =>
    `${voter === undefined ? "a vote in the agents' election is vacant" : `the vote of agent ${voter} cannot move`}: ${problem}`,
  remedy: (_, { remedy }) => remedy,
  page: {
    meaning:
      "The agents of a platform cannot replace one of their own voters, so they survive fewer failures. It is a problem if the old voter has already lost its vote.",
    seen: "A voter has been dead or unable to write for `replicas.replaceAfter`, or there are fewer voters than before a move.",
    remedy:
      "Fix the cause that the finding names. A spare is an undrained agent without a vote that has `replicas.host`, `replicas.mode: act`, and both keys of `decommission` switched on."
  }
})

export const decommissionRules: ReadonlyArray<RuleInfo> = [blocked, awaitsStart, returned, stillVoter, voteBlocked]
