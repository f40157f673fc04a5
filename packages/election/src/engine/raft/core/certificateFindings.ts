/** Certificates that are about to expire, or that no longer verify. */
import type { EngineReading, Finding, MemberSilence } from "../../../EngineReading.ts"

/** When a certificate is valid, in ms since 1970. */
export interface Validity {
  readonly fromMillis: number
  readonly toMillis: number
  /** The end, as ISO 8601 text in UTC. */
  readonly to: string
  /** Another signed it, and it does not name the host at which it was read. */
  readonly isForOtherHost?: boolean
}

const dayMillis = 86_400_000

/** A note in the last 30 days, a problem in the last 7. Short-lived certificates are renewed later: for them, the last fifth and tenth count. */
const expiryLevel = ({ fromMillis, toMillis }: Validity, nowMillis: number) => {
  const [left, lifetime] = [toMillis - nowMillis, toMillis - fromMillis]
  if (left < Math.min(7 * dayMillis, lifetime / 10)) return "problem"
  return left < Math.min(30 * dayMillis, lifetime / 5) ? "note" : undefined
}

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

/** The finding about the chain at a member's peer port. Open connections outlive a certificate, so a cluster fails only at the next restart. */
export const peerCertificateFindings = (
  chain: ReadonlyArray<Validity>,
  {
    engine,
    member,
    silence
  }: { readonly engine: string; readonly member: string; readonly silence?: MemberSilence | undefined },
  nowMillis: number
): ReadonlyArray<Finding> =>
  certificateFindings(chain, { engine, member }, nowMillis).map(({ level, members, summary }) => {
    const hasExpired = chain.some(({ toMillis }) => toMillis < nowMillis)
    const text = summary.replace("the certificate", "the peer certificate")
    return {
      code: `${engine}.peerCertificateExpires`,
      level,
      members,
      cause: hasExpired && silence !== undefined ? "certificate" : undefined,
      summary: hasExpired
        ? `${text.replace("is valid only until", "expired on")}, so the members cannot connect to each other anew`
        : text,
      remedy: hasExpired ? "renew it before you restart any member" : "renew it"
    }
  })

/** The finding about a peer certificate that does not name its host. */
export const wrongHostFindings = (
  [leaf]: ReadonlyArray<Validity>,
  {
    engine,
    member,
    silence
  }: { readonly engine: string; readonly member: string; readonly silence?: MemberSilence | undefined }
): ReadonlyArray<Finding> =>
  leaf?.isForOtherHost === true
    ? [
        {
          code: `${engine}.peerCertificateHost`,
          level: "problem",
          members: [member],
          cause: silence && "certificate",
          summary: `the peer certificate of ${member} does not name the host of its peer URL, so the other members refuse it`,
          remedy: "issue one with that host among its subject alternative names"
        }
      ]
    : []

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
