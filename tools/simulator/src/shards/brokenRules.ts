/** Rules of shards and of their election that a simulation can leave out, to show what each is for. */
import {
  type ContenderEffect,
  type ContenderState,
  nodeOf
} from "@coterie/election/-/src/strategies/lease/core/leaseContenderState.ts"
import type { Answer } from "@coterie/rebalancer/-/src/shards/core/messages.ts"
import type { HostState } from "@coterie/rebalancer/-/src/shards/host/core/hostState.ts"

import type { FailsafeMessage } from "../election/storeContender.ts"

/** What each rule says, by the name that `--without` takes. */
export const rules = {
  wait: "a coordinator holds a silent host's shards for as long as their lease lasts",
  takeOver: "a new coordinator gives out no shard that an earlier one may have leased",
  check: "what a coordinator decided is sent only if it still leads after the decision",
  guard: "a lease ends early at its host, since clocks drift",
  run: "an answer counts for the process that it names only",
  spentTokens: "a token that ended at a host never starts there again",
  higherTerm: "a coordinator takes a term above all that its hosts have seen",
  sameTerm: "a coordinator notices that another one had its term before",
  overlap: "a coordinator waits until one that the store has forgotten leads no more",
  confirmed: "a process follows only a leader that it sees renewing in its own store",
  onlyLeader: "a process obeys no other node than that leader",
  vacancy: "after an outage, old leases count from when the last leader's lease ended, not from its last renewal",
  confirm: "without the store, a leader leads only while every listed follower confirms it",
  outage: "without the store, a leader leads for storeOutage at most",
  listed: "only a follower that the leader has listed takes the lease over before storeOutage",
  bound: "a follower takes nothing over for one lease after the leader's reply",
  covered: "a listing covers only the states of the lease that were read soon after it",
  drop: "a leader drops a follower only once the store has confirmed a later renewal",
  followerRun: "followers are listed by their run, not by their name",
  cover: "a process that has just heard the leader waits only one lease for a leader that the store has forgotten",
  coverEnds: "any other process waits for storeOutage, also one that has led before",
  settle: "a new leader leads without the store only after the covers of the term before have ended",
  coverless: "nobody has a cover while a process with another ttl follows",
  K1: "a read or an owner that needs a catch-up gets one that begins after it asked",
  K2: "a copy is as fresh as the beginning of its latest catch-up, not as its end",
  K5: "a new owner fences first and catches up after that"
} as const

/** A rule that is left out. */
export type BrokenRule = keyof typeof rules

/** Names of the rules. */
export const ruleNames: ReadonlyArray<BrokenRule> = Object.keys(rules) as Array<BrokenRule>

/** Has a host take an answer as if it had never heard of a rule. */
export const misread = (answer: Answer, host: HostState, rule: BrokenRule | undefined): Answer => {
  if (rule === "spentTokens") host.spentTokens.fill(0)
  return rule === "run" ? { ...answer, run: host.options.run } : answer
}

/** Has a contender forget what a rule of failsafe mode rests on. */
export const forget = (state: ContenderState, rule: BrokenRule | undefined, nowMillis: number): ContenderState => {
  const { role, timing } = state
  if (rule === undefined) return state
  if (rule === "cover") return { ...state, coveredUntilMillis: -Infinity }
  if (rule === "coverEnds") return { ...state, coveredUntilMillis: Infinity }
  if (rule === "coverless") return { ...state, coverlessUntilMillis: -Infinity }
  if (role._tag !== "Holding") return forgetAsFollower(state, rule)
  if (role.failsafe === undefined) return state
  if (rule === "settle") return { ...state, role: { ...role, settlesAtMillis: -Infinity } }
  const followers = [...role.failsafe.followers]
    .filter(([, { repliedAtMillis }]) => rule !== "drop" || nowMillis - repliedAtMillis < timing.ttlMillis / 2)
    .map(([run, one]) => [run, rule === "confirm" ? { ...one, confirmedAtMillis: nowMillis } : one] as const)
  const renewedAtMillis = rule === "outage" ? nowMillis : role.failsafe.renewedAtMillis
  return { ...state, role: { ...role, failsafe: { followers: new Map(followers), renewedAtMillis } } }
}

const forgetAsFollower = (state: ContenderState, rule: BrokenRule): ContenderState => {
  const { following, observation, timing } = state
  if (following !== undefined) {
    if (rule === "bound") return { ...state, following: { ...following, boundUntilMillis: -Infinity } }
    return rule === "covered" ? { ...state, following: { ...following, listedUntilMillis: Infinity } } : state
  }
  if (rule !== "listed" || observation?.lease === undefined) return state
  return { ...state, observation: { ...observation, lease: { ...observation.lease, ttlMillis: timing.ttlMillis } } }
}

/** Has a follower give its name in place of its run. */
export const misname = (
  follow: Extract<FailsafeMessage, { readonly _tag: "Follow" }>,
  rule: BrokenRule | undefined
): FailsafeMessage =>
  rule === "followerRun"
    ? { ...follow, request: { ...follow.request, follower: nodeOf(follow.request.follower) } }
    : follow

/** The messages of a process that has half the `ttl`, and so gives no covers. */
export const withShorterTtl = (effect: ContenderEffect): ContenderEffect => {
  if (effect._tag === "Follow")
    return { ...effect, request: { ...effect.request, ttlMillis: effect.request.ttlMillis / 2 } }
  return effect._tag === "Reply" ? { ...effect, reply: { ...effect.reply, covers: false } } : effect
}
