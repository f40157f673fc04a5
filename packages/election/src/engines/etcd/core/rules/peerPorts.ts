/** Peer ports whose address or scheme differs from the member list. */
import { listed } from "../../../diagnosis/core/names.ts"
import { type Detection, rule } from "../../../diagnosis/core/rule.ts"
import { bySigns, notFollowing } from "../../../raft/core/rules/cases.ts"
import type { EtcdFacts } from "../EtcdFacts.ts"
import { withOtherPeerUrls } from "../flags.ts"

interface ClosedPort extends Detection {
  readonly fault: string
  readonly remedy: string
}

const movedAway = (facts: EtcdFacts): ReadonlyArray<ClosedPort> => {
  const answers = (origin: string) => facts.data?.ports.get(origin)?.state === "answers"
  return withOtherPeerUrls(facts, facts.data?.flags)
    .filter(({ listedAt, own }) => facts.leader !== undefined && !answers(listedAt) && own.some(answers))
    .map(({ listedAt, member: { id, name }, own }) => ({
      members: [name],
      fault: `runs with the peer URL ${own.join(",")}, but the cluster still lists ${listedAt}`,
      remedy: `run etcdctl member update ${id} --peer-urls=${own.join(",")}`
    }))
}

/** Such a member may still work, over the connections that it opens. */
const refusing = ({ leader, running }: EtcdFacts): ReadonlyArray<ClosedPort> =>
  running
    .filter(({ peerPort }) => peerPort?.state === "refused")
    .map(({ id, name, peerAddress }) => ({
      members: [name],
      fault: `runs, but its peer address ${peerAddress} refuses connections`,
      remedy: `check its --listen-peer-urls and its firewall; if that address is out of date, ${leader === undefined ? "bring it back or restore the quorum first; then " : ""}run etcdctl member update ${id} with the right --peer-urls`
    }))

/** The host of a process that hangs still accepts connections at both ports. */
const blocked = ({ members }: EtcdFacts): ReadonlyArray<ClosedPort> =>
  members
    .filter(({ isReachedByPeers, peerPort }) => peerPort?.state === "blocked" && isReachedByPeers === false)
    .map(({ name, peerAddress }) => ({
      members: [name],
      cause: "timedOut",
      fault: `serves no clients: neither the other members nor Coterie can connect to its peer address ${peerAddress}`,
      remedy: "check the firewall at that port, in both directions, and that the address is still its own"
    }))

const explains = ["etcd.linkDown", "etcd.stalled", ...notFollowing]

const peerPortClosed = rule({
  code: "etcd.peerPortClosed",
  level: "problem",
  explains,
  detect: bySigns<EtcdFacts, ClosedPort>(movedAway, refusing, blocked),
  summary: ({ fault, members }) => `${listed(members)} ${fault}`,
  remedy: ({ remedy }) => remedy,
  page: {
    meaning:
      "A member runs, but its peer port is blocked, or is not at the address in the list of members. etcd takes that address from the list, and ignores a change of the member's flags.",
    seen: "Coterie asks the peer port of a member that lacks a connection. `check` also compares the list with the member's command line.",
    remedy:
      "Correct `--listen-peer-urls` or the firewall. If the member has moved, run `etcdctl member update` with its new `--peer-urls`."
  }
})

const peerScheme = rule({
  code: "etcd.peerScheme",
  level: "problem",
  explains,
  detect: ({ members }: EtcdFacts) =>
    members
      .filter(({ peerPort }) => peerPort?.state === "otherScheme")
      .map(({ id, name, peerOrigin = "", silence }) => ({
        members: [name],
        cause: silence?.cause,
        id,
        peerOrigin
      })),
  summary: ({ members, peerOrigin }) =>
    `the cluster knows ${listed(members)} at ${peerOrigin}, but that port ${peerOrigin.startsWith("https:") ? "has no" : "demands"} TLS`,
  remedy: ({ id }, { leader }) =>
    `give its --listen-peer-urls that scheme${leader === undefined ? "" : `, or run etcdctl member update ${id} with its new --peer-urls`}`,
  page: {
    meaning:
      "A member's peer port has TLS and its URL in the list of members has none, or the reverse. That happens when a member gets TLS between peers, and its entry is not updated.",
    seen: "Its peer port answers only with the other scheme.",
    remedy: "Give `--listen-peer-urls` the listed scheme, or run `etcdctl member update` with the new `--peer-urls`."
  }
})

export const peerPortRules = [peerPortClosed, peerScheme]
