/** The rules that compare a reading with what the user has told `check`. */
import type { EngineMember } from "@coterie/election"
import { plural, type Rule, rule } from "@coterie/election/rules"

/** The members, and what the user expects of them. */
export interface ExpectationFacts {
  readonly members: ReadonlyArray<EngineMember>
  /** The given addresses that do not answer, and that no member is known by. */
  readonly unanswered: ReadonlyArray<{ readonly address: string; readonly detail: string }>
  readonly expected: number | undefined
}

/** Its address for clients is unknown, so it may be one of the given ones. */
const isUnlocated = ({ address, silence }: EngineMember): boolean =>
  silence !== undefined && (address === undefined || silence.isOfPeerPort === true)

const addressUnreachable = rule({
  code: "check.addressUnreachable",
  level: "problem",
  detect: ({ members, unanswered }: ExpectationFacts) =>
    unanswered.length <= members.filter(isUnlocated).length
      ? []
      : unanswered.map(({ address, detail }) => ({ members: [], subject: address, detail })),
  summary: ({ subject }) => `the given address ${subject} cannot be read, and belongs to no known member`,
  remedy: ({ detail }) => detail,
  page: {
    meaning:
      "An address on the command line does not answer as the engine would, and the cluster does not list it. The engine may have forgotten a member that is down, as NATS without JetStream does.",
    seen: "The connection fails, or the server there is not this engine. Names are resolved before they are compared with the members' addresses.",
    remedy: "Start the server. If it has left the cluster for good, take its address off the command line."
  }
})

const answering = (members: ReadonlyArray<EngineMember>): number =>
  members.filter(({ silence }) => silence === undefined).length

const tooFewMembers = rule({
  code: "check.tooFewMembers",
  level: "problem",
  detect: ({ expected = 0, members }: ExpectationFacts) =>
    answering(members) < expected ? [{ members: [] }] : [],
  summary: (_, { expected = 0, members }) =>
    `only ${answering(members)} of ${plural(expected, "expected member")} ${answering(members) === 1 ? "answers" : "answer"}`,
  remedy:
    "start the missing members; if they run, give their addresses and check that they can be reached from here; or lower --expect",
  page: {
    meaning: "Fewer members answer than `--expect` demands.",
    seen: "Every member that answers counts, including replicas, learners and Sentinels.",
    remedy: "Start the missing members. If the cluster has become smaller on purpose, lower `--expect`."
  }
})

/** In the order of the manual. */
export const expectationRules: ReadonlyArray<Rule<ExpectationFacts>> = [addressUnreachable, tooFewMembers]
