/** Certificates between members. NATS has these rules too. */
import { listed } from "../../../diagnosis/core/names.ts"
import { type Detection, type Rule, rule } from "../../../diagnosis/core/rule.ts"
import type { Validity } from "../../Validity.ts"
import { describeExpiry, expiryLevels, expiryOf } from "../expiry.ts"
import type { PeerChain, PeerFacts } from "../RaftFacts.ts"
import { namesOf } from "../wording.ts"
import { notFollowing } from "./cases.ts"

/** `explains` are the engine's codes for a member that its peers refuse. */
type PeerRule = (engine: string, explains: ReadonlyArray<string>) => Rule<PeerFacts>

/** A member whose peers refuse its certificate now. */
const refused = ({ name, silence }: PeerChain, explains: ReadonlyArray<string>) =>
  ({
    members: [name],
    cause: silence && "certificate",
    impairs: "copy",
    explains: [...explains, ...notFollowing]
  }) as const

/** Members that sign their own certificates verify none. */
const signedPeers = ({ peers }: PeerFacts): ReadonlyArray<PeerChain & { readonly leaf: Validity }> =>
  peers.flatMap((peer) => (peer.chain[0]?.signer === undefined ? [] : [{ ...peer, leaf: peer.chain[0] }]))

const peersWithProblems = (facts: PeerFacts) => signedPeers(facts).filter(({ mustFitHost }) => mustFitHost === true)

const onlyWithProblems =
  "Coterie reads the certificate at the peer port of a member that lacks a connection to its peers."

/** The rule about their end. */
export const peerCertificateExpires: PeerRule = (engine, explains) =>
  rule({
    code: `${engine}.peerCertificateExpires`,
    level: "problem",
    detect: ({ nowMillis, peers }: PeerFacts) =>
      peers.flatMap((peer) =>
        expiryOf(peer.chain, nowMillis).map((expiry) =>
          Object.assign(
            { members: [peer.name], level: expiry.level, expiry },
            // A member that has lost its connections already has nothing to lose by a restart.
            expiry.isPast && { ...refused(peer, explains), blocksRejoin: peer.mustFitHost !== true }
          )
        )
      ),
    summary: ({ expiry, members }) => describeExpiry(`the peer certificate of ${listed(members)}`, expiry),
    remedy: ({ expiry }) =>
      expiry.isPast
        ? "the other members refuse new connections with it, so renew it before you restart any member"
        : "renew it",
    page: {
      meaning: `The certificate that a member shows to its peers, or a CA behind it, expires soon or has expired. ${expiryLevels} Open connections outlive a certificate, so the cluster fails only at the next restart.`,
      seen: "Coterie reads the certificate at each peer port. A member logs such a handshake, so agents of etcd and rqlite repeat it only once an hour while all is well.",
      remedy: "Renew the certificate before you restart any member."
    }
  })

/** The rule about their names. */
export const peerCertificateHost: PeerRule = (engine, explains) =>
  rule({
    code: `${engine}.peerCertificateHost`,
    level: "problem",
    detect: (facts: PeerFacts) =>
      signedPeers(facts).flatMap((peer): ReadonlyArray<Detection> => {
        if (peer.leaf.isForOtherHost !== true) return []
        if (peer.mustFitHost === true) return [refused(peer, explains)]
        return peer.isHostVerified === true ? [{ members: [peer.name], blocksRejoin: true }] : []
      }),
    summary: ({ members }) =>
      `the peer certificate of ${listed(members)} does not name its host, so its peers refuse new connections`,
    remedy:
      "issue one with the host of its peer address among its subject alternative names, before you restart any member",
    page: {
      meaning:
        "A member's peer certificate does not name the host of its peer address, as when it was copied from another member. Open connections go on working, but the member cannot rejoin after a restart.",
      seen: "Coterie reads the certificate at the peer port, and compares its subject alternative names with that host.",
      remedy: "Issue a certificate that names the host. Do so before you restart any member."
    }
  })

const usage: PeerRule = (engine, explains) =>
  rule({
    code: `${engine}.peerCertificateUsage`,
    level: "problem",
    detect: (facts: PeerFacts) =>
      peersWithProblems(facts)
        .filter(({ leaf }) => leaf.lacksUsage === true)
        .map((peer) => refused(peer, explains)),
    summary: ({ members }) => `the peer certificate of ${listed(members)} is not for both serverAuth and clientAuth`,
    remedy: "issue one with both extended key usages",
    page: {
      meaning:
        "A member uses its peer certificate as a server and as a client, but the certificate allows only one of the two.",
      seen: onlyWithProblems,
      remedy: "Issue a certificate with the extended key usages `serverAuth` and `clientAuth`."
    }
  })

const early: PeerRule = (engine, explains) =>
  rule({
    code: `${engine}.peerCertificateEarly`,
    level: "problem",
    detect: (facts: PeerFacts) =>
      peersWithProblems(facts)
        .filter(({ leaf }) => leaf.fromMillis > facts.nowMillis)
        .map((peer) => refused(peer, explains)),
    summary: ({ members }) => `the peer certificate of ${listed(members)} is not valid yet, by the clock here`,
    remedy: "correct the clocks, or reissue it",
    page: {
      meaning: "A member's peer certificate becomes valid only in the future, so the other members refuse it.",
      seen: `${onlyWithProblems} It judges by its own clock.`,
      remedy: "Correct the clocks of the members and of the CA, or reissue the certificate."
    }
  })

/** The members may trust both CAs, so this explains nothing. */
const authority: PeerRule = (engine) =>
  rule({
    code: `${engine}.peerCertificateAuthority`,
    level: "problem",
    detect: (facts: PeerFacts) =>
      peersWithProblems(facts).flatMap(({ leaf, name }) => {
        const signed = signedPeers(facts)
        const others = namesOf(signed.filter((other) => other.leaf.signer !== leaf.signer))
        return 2 * others.length >= signed.length ? [{ members: [name], others }] : []
      }),
    summary: ({ members, others }) =>
      `the peer certificate of ${listed(members)} is from another CA than that of ${listed(others)}`,
    remedy: "unless every member trusts both CAs, issue all peer certificates from the one that they trust",
    page: {
      meaning:
        "A member's peer certificate is from another CA than those of the other members. They refuse it unless they trust both CAs.",
      seen: onlyWithProblems,
      remedy: "Issue all peer certificates from the CA that the members trust, or have every member trust both CAs."
    }
  })

/** The five rules about peer certificates, for the engine with this prefix. */
export const peerCertificateRules = (
  engine: string,
  explains: ReadonlyArray<string> = []
): ReadonlyArray<Rule<PeerFacts>> =>
  [peerCertificateExpires, peerCertificateHost, usage, early, authority].map((make) => make(engine, explains))
