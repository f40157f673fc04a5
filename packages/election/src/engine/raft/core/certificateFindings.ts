/** Certificates that are about to expire, or that no longer verify. */
import type { EngineReading, Finding, MemberSilence } from "../../../EngineReading.ts"
import type { Validity } from "../Validity.ts"
import { listed, namesOf } from "./raftReading.ts"

const dayMillis = 86_400_000

/** A note in the last 30 days, a problem in the last 7. Short-lived certificates are renewed later: for them, the last fifth and tenth count. */
const expiryLevel = ({ fromMillis, toMillis }: Validity, nowMillis: number) => {
  const [left, lifetime] = [toMillis - nowMillis, toMillis - fromMillis]
  if (left < Math.min(7 * dayMillis, lifetime / 10)) return "problem"
  return left < Math.min(30 * dayMillis, lifetime / 5) ? "note" : undefined
}

/** Whether a chain gives no reason to read it again before that time. */
export const isSound = (chain: ReadonlyArray<Validity>, atMillis: number): boolean =>
  chain.every((validity) => expiryLevel(validity, atMillis) !== "problem")

/** The finding about a member's chain of certificates, or without a member about Coterie's own. */
export const certificateFindings = (
  chain: ReadonlyArray<Validity>,
  { engine, member }: { readonly engine: string; readonly member?: string },
  nowMillis: number
): ReadonlyArray<Finding> => {
  const [first] = chain
    .filter((validity) => expiryLevel(validity, nowMillis) !== undefined)
    .toSorted((a, b) => a.toMillis - b.toMillis)
  if (first === undefined) return []
  const own = member === undefined ? "Coterie's client certificate" : `the certificate of ${member}`
  const date = `${first.to.slice(0, 16).replace("T", " ")} UTC`
  return [
    {
      code: `${engine}.certificateExpires`,
      level: expiryLevel(first, nowMillis) ?? "note",
      members: member === undefined ? [] : [member],
      summary: `${first === chain[0] ? own : `a CA behind ${own}`} is valid only until ${date}`,
      remedy: "renew it"
    }
  ]
}

/** A member, and the chain at its peer port; empty if that was not read. */
export interface PeerChain {
  readonly name: string
  readonly chain: ReadonlyArray<Validity>
  readonly silence?: MemberSilence | undefined
  /** It has trouble with its peers, and they verify its certificate as etcd does. */
  readonly mustFitHost?: boolean | undefined
}

/** The findings about the chains at the members' peer ports. */
export const peerCertificateFindings = (
  engine: string,
  peers: ReadonlyArray<PeerChain>,
  nowMillis: number
): ReadonlyArray<Finding> =>
  peers.flatMap((peer) => [
    ...peerExpiry(engine, peer, nowMillis),
    ...(peer.mustFitHost === true ? misfits(engine, peer, peers, nowMillis) : [])
  ])

/** Open connections outlive a certificate, so a cluster fails only at the next restart. */
const peerExpiry = (
  engine: string,
  { chain, name, silence }: PeerChain,
  nowMillis: number
): ReadonlyArray<Finding> => {
  const [finding] = certificateFindings(chain, { engine, member: name }, nowMillis)
  if (finding === undefined) return []
  const code = `${engine}.peerCertificateExpires`
  const summary = finding.summary.replace("the certificate", "the peer certificate")
  if (chain.every(({ toMillis }) => toMillis >= nowMillis)) return [{ ...finding, code, summary }]
  return [
    {
      ...finding,
      code,
      cause: silence && "certificate",
      impairs: "copy",
      summary: `${summary.replace("is valid only until", "expired on")}, so the other members refuse new connections with it`,
      remedy: "renew it before you restart any member"
    }
  ]
}

const misfits = (
  engine: string,
  { chain: [leaf], name, silence }: PeerChain,
  peers: ReadonlyArray<PeerChain>,
  nowMillis: number
): ReadonlyArray<Finding> => {
  if (leaf?.signer === undefined) return []
  const finding = (kind: string, fault: string, remedy: string): Finding => ({
    code: `${engine}.peerCertificate${kind}`,
    level: "problem",
    members: [name],
    // The members may trust both CAs.
    ...(kind !== "Authority" && { cause: silence && "certificate", impairs: "copy" }),
    summary: `the peer certificate of ${name} ${fault}`,
    remedy
  })
  const signed = peers.filter(({ chain }) => chain[0]?.signer !== undefined)
  const others = signed.filter(({ chain }) => chain[0]?.signer !== leaf.signer)
  return [
    leaf.isForOtherHost === true &&
      finding(
        "Host",
        "does not name the host of its peer URL, so the other members refuse it",
        "issue one with that host among its subject alternative names"
      ),
    leaf.lacksUsage === true &&
      finding(
        "Usage",
        "is not for both serverAuth and clientAuth",
        "issue one with both extended key usages"
      ),
    leaf.fromMillis > nowMillis &&
      finding("Early", "is not valid yet, by the clock here", "correct the clocks, or issue it anew"),
    2 * others.length >= signed.length &&
      finding(
        "Authority",
        `is from another CA than that of ${listed(namesOf(others))}`,
        "unless every member trusts both CAs, issue all peer certificates from the one that they trust"
      )
  ].filter((found) => found !== false)
}

/** What a check of certificates adds to a reading. */
export type Checked = Pick<EngineReading, "findings" | "unchecked">

/** What it means that a member answers over open connections, and a new handshake with it fails. */
export const failedHandshake = (
  engine: string,
  member: string,
  { cause, detail }: MemberSilence
): Checked => {
  const refused: Finding = {
    code: `${engine}.certificateRefused`,
    level: "problem",
    members: [member],
    summary: `new connections to ${member} fail over a certificate (${detail})`,
    remedy: "correct its certificate, or the CA that Coterie uses"
  }
  const expiry = { what: `the certificate of ${member}`, needs: "a direct TLS connection to it" }
  return cause === "certificate"
    ? { findings: [refused], unchecked: [] }
    : { findings: [], unchecked: [expiry] }
}
