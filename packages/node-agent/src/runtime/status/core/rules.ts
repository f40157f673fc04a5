/** The problems that every agent can have, whatever its features. */
import { listed, rule, type RuleInfo, shellLine } from "@coterie/election/rules"

import { lagMillisMax, type LivenessCheck } from "../../../core/liveness.ts"
import { credentialRules } from "../../credentials/core/rules.ts"
import { noLeaderRule } from "../../election/core/leaderless.ts"

/** A case that concerns an agent or a feature, and no member of an engine. */
export const about = (subject: string) => ({ members: [], subject })

export const agentDown = rule({
  code: "agent.down",
  level: "problem",
  detect: (dead: ReadonlyArray<string>) => dead.map(about),
  summary: ({ subject }) => `agent ${subject} is dead`,
  remedy: ({ subject }) =>
    `start it; if its node is gone for good, run ${shellLine(["coterie", "decommission", subject, "--dead"])}`,
  page: {
    meaning: "An agent has stopped without leaving the cluster.",
    seen: "Membership has declared it dead. If the engine node beside it still runs, the finding is `agent.missing` instead. If that node is down too, only the node is reported.",
    remedy: "Start the agent. If its node is gone for good, run `coterie decommission NODE --dead`."
  }
})

export const twoLeaders = rule({
  code: "agent.twoLeaders",
  level: "problem",
  detect: ({ leaders }: { readonly leaders: ReadonlyArray<string> }) =>
    leaders.length < 2 ? [] : [about(listed(leaders.toSorted()))],
  summary: ({ subject }) => `the agents ${subject} lead at the same time`,
  remedy: () =>
    "run coterie why leader at each of them, and give all agents the same voters, election settings and lease store",
  page: {
    meaning:
      "Several agents act as the leader, so they may make conflicting moves. The agents' configurations differ, or a state directory or the lease store has lost data.",
    seen: "`status` asks every voter whether it leads, and asks again if several do. A leader does the same every 30 s.",
    remedy: "Give all agents the same voters and election settings."
  }
})

/** Why an agent cannot write to its state directory, and for how many ms its writes have failed. */
export interface WriteFailure {
  readonly agent: string
  readonly directory: string
  readonly error: string
  readonly forMillis: number
}

export const cannotWrite = rule({
  code: "agent.cannotWrite",
  level: "problem",
  detect: (failures: ReadonlyArray<WriteFailure>) =>
    failures.map((failure) => Object.assign(about(failure.agent), failure)),
  summary: ({ agent, error }) => `agent ${agent} cannot write to its state directory: ${error}`,
  remedy: ({ agent, directory }) => `free space or repair the disk of ${directory} on ${agent}`,
  page: {
    meaning:
      "The agent can store neither a vote nor a change. Unless a majority of the voters can write, drains, pins and changes of groups fail, and no new leader is elected.",
    seen: "A test write of 32 KiB fails, or takes more than 5 s. `status` asks each voter for one, and each agent tests its own disk every 30 s.",
    remedy:
      'Free space or repair the disk; the agent needs no restart. A change that failed with "may still take effect" is then usually stored.'
  }
})

export const notListed = rule({
  code: "agent.notListed",
  level: "problem",
  detect: (waiting: ReadonlyArray<string>) => waiting.map(about),
  summary: ({ subject }) => `agent ${subject} is waiting for its place in the agents' list, or has been replaced`,
  remedy: ({ subject }) =>
    `if ${subject} was replaced or decommissioned, stop its agent and ask another one; if it keeps waiting, set decommission.enabled on every agent, and check that ${subject} is not running twice`,
  page: {
    meaning:
      "A new agent has asked to join, and the agents' leader has not added it yet. Or a replaced machine has returned. An agent that the list lacks is not ready, and its other findings are unreliable.",
    seen: "The agents' list lacks this agent, or has another address or vote for it.",
    remedy:
      "Stop the agent of a replaced or decommissioned machine. For a new agent, set `decommission.enabled` on every agent, and check that it does not run twice."
  }
})

const stalls: Readonly<Record<string, { readonly summary: string; readonly remedy?: string }>> = {
  "event-loop": {
    summary: `this agent did not run for ${lagMillisMax / 1000} s or more: it was paused, blocked, or short of processor time`
  },
  loops: {
    summary: "a loop of this agent died",
    remedy: "restart the agent; its log has the cause under loop.died"
  }
}

export const stalled = rule({
  code: "agent.stalled",
  level: "problem",
  detect: (checks: ReadonlyArray<LivenessCheck>) => checks.flatMap(({ name, ok }) => (ok ? [] : [about(name)])),
  summary: ({ subject }) =>
    stalls[subject]?.summary ?? `the ${subject.replace("loop.", "")} loop of this agent makes no progress`,
  remedy: ({ subject }) => (subject in stalls ? stalls[subject]?.remedy : "restart the agent if that lasts"),
  page: {
    meaning:
      "This agent's process, or one of its loops, is not running. Its status is `failed` and its liveness probe fails, even if you mute this finding.",
    seen: "The event loop lags, or a loop has died or has missed three intervals.",
    remedy: "Give the process enough processor time. If a loop has died, restart the agent and read its log."
  }
})

export const reloadFailed = rule({
  code: "agent.reloadFailed",
  level: "problem",
  detect: ({ agent, error }: { readonly agent: string; readonly error: string | undefined }) =>
    error === undefined ? [] : [about(agent)],
  summary: ({ subject }, { error }) =>
    `the last reload of agent ${subject} failed, and the previous configuration stays in use until coterie reload succeeds: ${error}`,
  page: {
    meaning: "The agent runs with an older configuration than its file holds.",
    seen: "The last `coterie reload` or SIGHUP failed. The finding quotes the error.",
    remedy: "Correct the configuration, and run `coterie reload`."
  }
})

export const featureUnreadable = rule({
  code: "feature.unreadable",
  level: "problem",
  detect: ({ part }: { readonly part: string; readonly error: string }) => [about(part)],
  summary: (_, { error, part }) => `${part} cannot be read: ${error}`,
  page: {
    meaning: "A part of the status is missing, so the agent may have problems that it does not show.",
    seen: "A feature has thrown an error, or has not responded within 9 s.",
    remedy: "If the error names no cause that you can fix, report it to the feature's author."
  }
})

export const featureProblem = rule({
  code: "feature.problem",
  level: "problem",
  detect: ({ level, sentences }: { readonly level: "note" | "problem"; readonly sentences: ReadonlyArray<string> }) =>
    sentences.map((subject) => ({ members: [], subject, level })),
  summary: ({ subject }) => subject,
  page: {
    meaning: "A feature reports a problem or a note that has no code of its own.",
    seen: "A custom feature has given it as a plain sentence.",
    remedy:
      "Do what the sentence says. The code is printed with its source, such as `feature.problem:backups`. Mute it in that form, because the bare code mutes the sentences of every feature."
  }
})

/** In the order of the manual. */
export const runtimeRules: ReadonlyArray<RuleInfo> = [
  noLeaderRule,
  twoLeaders,
  agentDown,
  cannotWrite,
  notListed,
  stalled,
  reloadFailed,
  ...credentialRules,
  featureUnreadable,
  featureProblem
]
