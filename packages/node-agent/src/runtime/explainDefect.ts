/**
 * Explains why a feature's layer died at its start, if the cause is the way in which the agent was composed.
 *
 * The types cannot rule these mistakes out. A layer such as `Reachability.layer` compiles in any feature, but the
 * runtime has started it already, and a node has only one handler for each call. The message names what to use
 * instead.
 */
import { Election, LeaderLease, LeaderNote } from "@coterie/election"
import { Context, Effect, Schema } from "effect"

import { AgentFailed } from "../AgentFailed.ts"
import { featureFailure } from "../core/featureFailure.ts"

/** Fails with `AgentFailed` if it knows the defect, and otherwise dies with an error that names the feature. */
export const explainDefect = (feature: string, defect: unknown): Effect.Effect<never, AgentFailed> => {
  if (Schema.is(AgentFailed)(defect)) return Effect.fail(defect)
  if (Context.isServiceNotFoundError(defect)) return Effect.fail(missingService(feature, defect.key))
  const [, name] = /^(?:call|rider) (\S+) is already (?:answered )?on this node$/.exec(String(defect)) ?? []
  return name === undefined
    ? Effect.die(featureFailure(feature, "failed to start", defect))
    : Effect.fail(startedTwice(feature, name))
}

/**
 * The type checker reports a missing feature too, but many programs run without it. A built-in service has its
 * feature's name in its key.
 */
const missingService = (feature: string, key: string): AgentFailed => {
  if (key === Election.key)
    return new AgentFailed({
      key: "election.strategy",
      detail: `is none, but ${feature} needs Election; set it to voters or store`
    })
  if (key === LeaderNote.key)
    return new AgentFailed({
      key: "election.strategy",
      detail: `keeps no notes, but ${feature} needs LeaderNote; set it to voters or store`
    })
  if (key === LeaderLease.key)
    return new AgentFailed({
      key: "features",
      detail: `${feature} needs LeaderLease, which exists only while an agent leads; wrap a dispatcher in fencedDispatcher, and run other work in whileLeading of AgentElection`
    })
  const owner =
    key === "@coterie/election/ScheduledJobs"
      ? "scheduledJobs"
      : /^@coterie\/node-agent\/features\/(\w+)\//.exec(key)?.[1]
  const needed = owner === undefined ? `a feature that provides ${key}` : `the feature ${owner}`
  return new AgentFailed({
    key: "features",
    detail: `${feature} needs ${needed}; list that before ${feature}`
  })
}

/** What to use instead of a library's layer, by the names of its calls and piggybacks. */
const remedies: ReadonlyArray<readonly [RegExp, string]> = [
  [
    /^(decisions|document:decisions|leader\.note)$/,
    "the feature drain runs LeaderOverrides and its note; use its service Overrides instead"
  ],
  [
    /^(lease|election(\.config)?|leader\.(changed|explain|now|transfer))$/,
    "the agent runs an election already; leave your election's layer out, and use the service Election that every feature has"
  ],
  [/^reachability\./, "leave Reachability.layer out, and use the service Reachability that every feature has"],
  [/^beat$/, "leave SwimHeartbeats.layer out, and use the service Heartbeats that every feature has"],
  [
    /^(locality\.rows|rtt)$/,
    "the feature locality runs LeaderLocality.layer with its probe and exchange; use either that feature or your own layers"
  ]
]

const startedTwice = (feature: string, name: string): AgentFailed => {
  const [, remedy = "start its layer in only one feature, or give it another name"] =
    remedies.find(([names]) => names.test(name)) ?? []
  return new AgentFailed({
    key: "features",
    detail: `${feature} starts a second handler for ${name}: ${remedy}`
  })
}
