/** The one diagnosis of an engine: `check`, `status`, `engine`, the web UI and SQL all show it. It names no engine. */
import type { EngineReading, Finding } from "@coterie/election"
import { applyRules, resolve, type ResolveOptions } from "@coterie/election/rules"

import { withHostedRemedies } from "./hostedRemedies.ts"
import { titleOf } from "./leadership.ts"
import { unreadableRule } from "./rules/reading.ts"
import { type RemedyOptions, sharedFacts } from "./sharedFacts.ts"
import { firstRules, lastRules } from "./sharedRules.ts"
import { type FailureDomain, failureDomains, lossOf } from "./survival.ts"

/** What would happen now if one host or zone failed. Groups are named like "stream ORDERS". */
export interface DomainLoss extends FailureDomain {
  readonly stops: ReadonlyArray<string>
  readonly loses: ReadonlyArray<string>
}

/** What a reading means. */
export interface EngineDiagnosis {
  /** `ok` when no finding is worse than a note. */
  readonly verdict: "ok" | "degraded"
  /** The worst first. */
  readonly findings: ReadonlyArray<Finding>
  /** The findings that the operator accepts. They don't make the verdict degraded. */
  readonly muted: ReadonlyArray<Finding>
  readonly losses: ReadonlyArray<DomainLoss>
}

/** What a diagnosis may know beside the reading. */
export interface DiagnoseOptions extends ResolveOptions, RemedyOptions {}

/** The codes that may be muted. Where nothing was read, only `engine.unreadable` keeps the verdict from being ok. */
export const mutable = (codes: ReadonlyArray<string>): ReadonlyArray<string> =>
  codes.filter((code) => code !== unreadableRule.code)

export const diagnose = (reading: EngineReading, options: DiagnoseOptions = {}): EngineDiagnosis => {
  const accepted = mutable(options.muted ?? [])
  const facts = sharedFacts(reading, options, accepted)
  const all = [...applyRules(firstRules, facts), ...reading.findings, ...applyRules(lastRules, facts)]
  const found = options.isHosted === true ? withHostedRemedies(all, reading, options.living) : all
  const { findings, muted } = resolve(found, { ageOf: options.ageOf, muted: accepted })
  return {
    verdict: findings.every(({ level }) => level === "note") ? "ok" : "degraded",
    findings,
    muted,
    losses: failureDomains(reading).map((domain) => domainLoss(reading, domain))
  }
}

const domainLoss = ({ groups }: EngineReading, domain: FailureDomain): DomainLoss => {
  const { lost, stopped } = lossOf(groups, domain.members)
  return { ...domain, stops: stopped.map(titleOf), loses: lost.map(titleOf) }
}

/**
 * Whether this is a note that the reading shows only part of a cluster, which is too little for an "ok". A single
 * server has no replicas that could fail unseen.
 */
export const leavesVerdictOpen = (
  { impairs, level, problemAfterMillis }: Finding,
  { members }: EngineReading
): boolean => level === "note" && impairs === "view" && problemAfterMillis === undefined && members.length > 1
