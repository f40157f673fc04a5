/** Certificates between clients and members. */
import { listed } from "../../../diagnosis/core/names.ts"
import { type Rule, rule } from "../../../diagnosis/core/rule.ts"
import { describeExpiry, expiryLevels, expiryOf } from "../expiry.ts"
import type { RaftFacts } from "../RaftFacts.ts"

/** The rules of the engine with this prefix. */
export const certificateRules = (engine: string): ReadonlyArray<Rule<RaftFacts>> => [
  rule({
    code: `${engine}.certificateExpires`,
    level: "problem",
    detect: ({ handshakes, nowMillis, ownChain }: RaftFacts) =>
      [{ chain: ownChain, members: [] }, ...handshakes.map(({ chain, name }) => ({ chain, members: [name] }))].flatMap(
        ({ chain, members }) => expiryOf(chain, nowMillis).map((expiry) => ({ members, level: expiry.level, expiry }))
      ),
    summary: ({ expiry, members: [name] }) =>
      describeExpiry(name === undefined ? "Coterie's client certificate" : `the certificate of ${name}`, expiry),
    remedy: "renew it",
    page: {
      meaning: `A member's certificate for clients, a CA behind it, or Coterie's own client certificate expires soon. ${expiryLevels}`,
      seen: "Coterie makes a new TLS connection to each member, because an open connection outlives its certificate.",
      remedy: "Renew the certificate before it expires."
    }
  }),
  rule({
    code: `${engine}.certificateRefused`,
    level: "problem",
    detect: ({ handshakes }: RaftFacts) =>
      handshakes.flatMap(({ failure, name }) =>
        failure?.cause === "certificate" ? [{ members: [name], failure }] : []
      ),
    summary: ({ failure, members }) =>
      `new connections to ${listed(members)} fail over a certificate (${failure.detail})`,
    remedy: "correct its certificate, or the CA that Coterie uses",
    page: {
      meaning:
        "A member answers over the connections that are open, but new connections to it fail. Its clients fail as soon as they reconnect.",
      seen: "A new TLS handshake with the member fails over a certificate.",
      remedy: "Correct the member's certificate, or the CA and the client certificate that Coterie uses."
    }
  })
]
