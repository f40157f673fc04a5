/** These rules find faults of the agents beside an engine. The shared rules find the engine's own faults. */
import { listed, type Rule, rule } from "@coterie/election/rules"

import { tlsRemedy } from "../../../core/explainTls.ts"
import type { GoneAgent } from "../../../engines/EngineHealth.ts"
import type { RejectedPeer } from "../../../engines/groups/Observation.ts"
import { noLeaderRule } from "../../../runtime/election/core/leaderless.ts"
import { about, agentDown } from "../../../runtime/status/core/rules.ts"
import type { Doubled } from "./colocation.ts"

/** An agent that cannot read the engine node beside it. */
export interface UnreadEngine {
  readonly agent: string
  readonly cause: "credentials" | "certificate" | "unreachable" | "other"
  readonly detail: string
}

/** What all agents observe, without the agents that are decommissioned. */
export interface AgentFacts {
  readonly self: string
  /** On a platform, the hosts name the replicas, and there is no `backend.url`. */
  readonly isHosted?: boolean | undefined
  readonly rejected: ReadonlyArray<RejectedPeer>
  /** Each with the running replicas that have no other agent. */
  readonly gone: ReadonlyArray<GoneAgent & { readonly unwatched: ReadonlyArray<string> }>
  readonly unread: ReadonlyArray<UnreadEngine>
  /** Agents beside a replica of another cluster that has a group of the same name. */
  readonly atOtherCluster: ReadonlyArray<{ readonly agent: string; readonly replica: string }>
  readonly doubled: ReadonlyArray<Doubled>
}

/** Whether a process answers at the address of an agent that counts as gone. */
export const isRunning = ({ instead, refuses }: GoneAgent): boolean => refuses === true || instead !== undefined

const wrongAddress = rule({
  code: "agent.wrongAddress",
  level: "problem",
  detect: ({ gone }: AgentFacts) =>
    gone.flatMap(({ id, instead }) => (instead === undefined ? [] : [{ ...about(id), instead }])),
  summary: ({ instead, subject }) => `agent ${subject} is not at its address (${instead})`,
  remedy: "correct node.id there, or membership.peers here",
  page: {
    meaning: "Another agent runs at the address that `membership.peers` gives for this one.",
    seen: "The agent at that address responds with another id or another `cluster`.",
    remedy: "Correct `node.id` at that address, or `membership.peers` here."
  }
})

const rejectsUs = rule({
  code: "agent.rejectsUs",
  level: "problem",
  detect: ({ gone }: AgentFacts) =>
    gone.flatMap(({ id, refusal, refuses }) => (refuses === true ? [{ ...about(id), refusal }] : [])),
  summary: ({ refusal, subject }) =>
    `agent ${subject} is running but rejects this agent${refusal === undefined ? "'s messages" : ` (${refusal})`}`,
  remedy: ({ refusal }) =>
    refusal === undefined
      ? "give both agents a common key (membership.keys_file)"
      : "correct node.id or cluster here, or membership.peers there; if this node is joining, wait; if it was replaced or decommissioned, stop its agent",
  page: {
    meaning: "Another agent is running, but does not accept this one.",
    seen: "It rejects our requests, because of our key, our id or our `cluster`.",
    remedy:
      "Give both agents a common key, the same `cluster` and the same `membership.peers`. Stop the agent of a node that was replaced or decommissioned."
  }
})

const missing = rule({
  code: "agent.missing",
  level: "problem",
  detect: ({ gone }: AgentFacts) =>
    gone.flatMap((agent) =>
      isRunning(agent) || agent.unwatched.length === 0
        ? []
        : [{ ...about(agent.id), replicas: agent.unwatched, isInDoubt: agent.isInDoubt }]
    ),
  summary: ({ replicas }) =>
    `${listed(replicas)} ${replicas.length === 1 ? "has no live agent, so its" : "have no live agent, so their"} leaders are not moved`,
  remedy: ({ isInDoubt, subject }) =>
    isInDoubt === true ? `wait until agent ${subject} responds again or is declared dead` : `start agent ${subject}`,
  page: {
    meaning: "An engine node runs without its agent. Only that agent can transfer the groups that the node leads.",
    seen: "The agent is dead, is not responding or has left, and the engine node still responds.",
    remedy: "Start the agent."
  }
})

const rejected = rule({
  code: "agent.rejected",
  level: "problem",
  explains: [agentDown.code, missing.code, rejectsUs.code, wrongAddress.code],
  detect: ({ rejected, self }: AgentFacts) =>
    [...Map.groupBy(rejected, ({ detail, id = detail }) => id)].map(([id, reports]) => {
      const isMisnamed = reports.some(({ instead }) => instead === self)
      return Object.assign(about(id), {
        // Agents may word it differently, and all should show the same sentence.
        detail: reports.map(({ detail }) => detail).toSorted()[0] ?? "",
        explainsAll: [
          ...(isMisnamed ? [rejectsUs.code] : []),
          ...(isMisnamed || id === self ? [noLeaderRule.code] : [])
        ]
      })
    }),
  summary: ({ detail }) => detail,
  page: {
    meaning: "An agent is running, but the others do not let it join, or expect it under another id.",
    seen: "An agent has refused it in the last 90 s, or an unlisted agent runs at the address of a listed one.",
    remedy: "The finding names the setting to correct: the key, `cluster`, `node.id` or `membership.peers`."
  }
})

const checkReplicas = "read the logs of that machine's replicas; coterie replicas shows their state"

const unreadWords = ({ agent, cause, detail }: UnreadEngine, isHosted = false) =>
  ({
    credentials: {
      summary: `the engine rejects the credentials of agent ${agent}`,
      remedy: "correct backend.username and backend.password there"
    },
    certificate: {
      summary: `agent ${agent} and its engine do not accept each other's certificate (${detail})`,
      remedy: tlsRemedy(detail) ?? "correct backend.tls there, and run coterie reload"
    },
    unreachable: {
      summary: `agent ${agent} cannot read its engine (${detail})`,
      remedy: isHosted ? checkReplicas : "start it, or correct backend.url there"
    },
    other: {
      summary: `agent ${agent} cannot read its engine (${detail})`,
      remedy: isHosted ? checkReplicas : "read the log of that engine node, and check backend.url there"
    }
  })[cause]

export const cannotRead = rule({
  code: "agent.cannotRead",
  level: "problem",
  detect: ({ isHosted, unread }: AgentFacts) =>
    unread.map((one) => Object.assign(about(one.agent), unreadWords(one, isHosted))),
  summary: ({ summary }) => summary,
  remedy: ({ remedy }) => remedy,
  page: {
    meaning: "An agent cannot read the engine node beside it, so it cannot place that node's leaders.",
    seen: "The agent's requests fail. If the node is down for the other agents too, only `member.silent` is reported.",
    remedy: "Start the node, or correct `backend.url`, the credentials or `backend.tls` of that agent."
  }
})

const otherCluster = rule({
  code: "agent.otherCluster",
  level: "problem",
  detect: ({ atOtherCluster }: AgentFacts) => atOtherCluster.map((one) => Object.assign(about(one.agent), one)),
  summary: ({ agent, replica }) =>
    `agent ${agent} watches ${replica}, which belongs to a different engine cluster than the other agents' replicas`,
  remedy: (_, { isHosted = false }) =>
    isHosted
      ? "keep clients away from that replica; coterie why replicas GROUP says how to go on"
      : "correct backend.url there, or name its groups differently",
  page: {
    meaning: "The agents watch two clusters that have a group of the same name.",
    seen: "One agent's group has no replica in common with that of the other agents.",
    remedy: "Correct `backend.url` of that agent, or give its groups other names."
  }
})

const sharedReplica = rule({
  code: "agent.sharedReplica",
  level: "problem",
  detect: ({ doubled }: AgentFacts) =>
    doubled.map((one) => Object.assign(about(one.decides), one, { members: [one.replica] })),
  summary: ({ decides, idle, replica }) =>
    `${listed([decides, ...idle].toSorted())} ${idle.length === 1 ? "both" : "all"} watch ${replica}, and only ${decides} decides`,
  remedy: ({ idle }, { isHosted = false }) =>
    isHosted
      ? "give each machine its own address and directory for replicas"
      : `set backend.url of ${listed(idle)} to ${idle.length === 1 ? "the engine node beside it" : "the engine nodes beside them, a different one for each"}`,
  page: {
    meaning: "Several agents watch the same engine node, as happens when a configuration is copied.",
    seen: "Their engine nodes report the same id and address.",
    remedy: "Point each agent's `backend.url` at the node beside it."
  }
})

/** In the order of the status. */
export const agentRules: ReadonlyArray<Rule<AgentFacts>> = [
  rejected,
  cannotRead,
  otherCluster,
  sharedReplica,
  wrongAddress,
  rejectsUs,
  missing
]
