/** The rules that compare a reading with what the user has told `check`. */
import type { EngineMember } from "@coterie/election"
import { fewOf, plural, type Rule, rule } from "@coterie/election/rules"

/** The members, and what the user expects of them. */
export interface ExpectationFacts {
  readonly members: ReadonlyArray<EngineMember>
  /** The given addresses that no member is known by, and that do not answer for this cluster. */
  readonly unanswered: ReadonlyArray<{
    readonly address: string
    readonly detail: string
    readonly isOfOtherCluster?: boolean | undefined
  }>
  readonly expected: number | undefined
}

/** Its address for clients is unknown, so it may be one of the given ones. */
const isUnlocated = ({ address, silence }: EngineMember): boolean =>
  silence !== undefined && (address === undefined || silence.isOfPeerPort === true)

const addressUnreachable = rule({
  code: "check.addressUnreachable",
  level: "problem",
  detect: ({ members, unanswered }: ExpectationFacts) => {
    const unreachable = unanswered.filter(({ isOfOtherCluster }) => isOfOtherCluster !== true)
    return unreachable.length <= members.filter(isUnlocated).length
      ? []
      : unreachable.map(({ address, detail }) => ({ members: [], subject: address, detail }))
  },
  summary: ({ subject }) => `the given address ${subject} cannot be read, and belongs to no known member`,
  remedy: ({ detail }) => detail,
  page: {
    meaning:
      "An address on the command line does not answer as the engine would, and the cluster does not list it. The engine may have forgotten a member that is down, as NATS without JetStream does.",
    seen: "The connection fails, or the server there is not this engine. Names are resolved before they are compared with the members' addresses.",
    remedy: "Start the server. If it has left the cluster for good, take its address off the command line."
  }
})

const otherCluster = rule({
  code: "check.otherCluster",
  level: "problem",
  atStop: "unsafe",
  detect: ({ members, unanswered }: ExpectationFacts) => {
    const addresses = unanswered.flatMap(({ address, isOfOtherCluster }) =>
      isOfOtherCluster === true ? [address] : []
    )
    return addresses.length === 0 ? [] : [{ members: members.map(({ name }) => name), addresses }]
  },
  summary: ({ addresses, members }) =>
    `the given addresses belong to different clusters: the cluster of ${fewOf(members)} does not include ${fewOf(addresses)}`,
  remedy:
    "check each address by itself; if they should be one cluster, back up both sides, and keep clients on the side with the right data",
  page: {
    meaning:
      "The addresses on the command line belong to different clusters. If they are meant to be one, a node has founded a cluster of its own, and the two sides share no writes.",
    seen: "Coterie reads the cluster at each given address that no member is known by, and compares the members.",
    remedy:
      "Check each address by itself. If they should be one cluster, back up both sides, and keep clients on the side with the right data."
  }
})

/** How many of the members answer. */
export const answering = (members: ReadonlyArray<EngineMember>): number =>
  members.filter(({ silence }) => silence === undefined).length

const tooFewMembers = rule({
  code: "check.tooFewMembers",
  level: "problem",
  detect: ({ expected = 0, members }: ExpectationFacts) => (answering(members) < expected ? [{ members: [] }] : []),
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
export const expectationRules: ReadonlyArray<Rule<ExpectationFacts>> = [addressUnreachable, otherCluster, tooFewMembers]
