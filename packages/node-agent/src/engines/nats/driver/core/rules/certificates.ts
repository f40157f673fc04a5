/** The certificates that the servers show to clients and to each other. */
import { peerCertificateRules, rule, type Rule } from "@coterie/election/rules"

import type { NatsFacts } from "../facts.ts"
import { millisOf } from "../times.ts"
import { namesOf } from "../words.ts"

/** A certificate that expires within this time should have been renewed. */
const expiryMillis = 7 * 24 * 3600 * 1000

const certificateExpires = rule({
  code: "nats.certificateExpires",
  level: "problem",
  detect: ({ system }: NatsFacts) =>
    (system?.servers ?? []).flatMap(({ data: { tls_cert_not_after: expiry }, server }) => {
      // Both times are the server's own.
      const leftMillis = millisOf(expiry) - millisOf(server.time)
      return leftMillis < expiryMillis ? [{ members: [server.name], expiry, hasExpired: leftMillis < 0 }] : []
    }),
  summary: ({ expiry, hasExpired, members }) =>
    `the certificate of ${namesOf(members)} ${hasExpired ? "expired at" : "is valid only until"} ${expiry}`,
  remedy: "renew it, and reload the server",
  page: {
    meaning: "The certificate that a server shows to clients has expired, or is valid for less than 7 days.",
    seen: "From NATS 2.12 on, `VARZ` shows its end. That needs the system account.",
    remedy: "Renew it, and reload the server."
  }
})

export const certificateRules: ReadonlyArray<Rule<NatsFacts>> = [
  ...peerCertificateRules("nats", ["nats.noRoute"]),
  certificateExpires
]
