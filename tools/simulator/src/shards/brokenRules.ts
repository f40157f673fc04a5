/** Rules of `packages/rebalancer/src/core/shards` that a simulation can leave out, to show what each is for. */
import type { HostState } from "@coterie/rebalancer/core/shards/hostState"
import type { Answer } from "@coterie/rebalancer/core/shards/messages"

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
