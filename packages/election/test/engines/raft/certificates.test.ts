import type { AddressInfo } from "node:net"
import { createServer } from "node:tls"

import { hasOpenssl, selfSigned } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Clock, Duration, Effect } from "effect"
import { TestClock } from "effect/testing"

import { applyRules } from "../../../src/engines/diagnosis/core/rule.ts"
import { readChains, readPeerChain } from "../../../src/engines/raft/certificates.ts"
import { certificateRules } from "../../../src/engines/raft/core/rules/certificates.ts"
import { peerCertificateRules } from "../../../src/engines/raft/core/rules/peerCertificates.ts"

it.effect.skipIf(!hasOpenssl)(
  "a member's certificate is fine when new, a problem in its last hour, refused under another CA, and read at a peer port under any",
  () =>
    Effect.gen(function* () {
      const { certificate: cert, key } = yield* selfSigned
      const other = yield* selfSigned
      const server = yield* Effect.acquireRelease(
        Effect.sync(() => createServer({ cert, key }, (socket) => socket.on("error", () => undefined).resume())),
        (open) => Effect.sync(() => open.close())
      )
      yield* Effect.promise(() => new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve)))
      const origin = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
      const found = Effect.fnUntraced(function* (ca: string) {
        const [outcome] = (yield* readChains([origin], { ca, rejectUnauthorized: true }, Duration.minutes(1))).values()
        const handshake = "cause" in outcome ? { chain: [], failure: outcome } : { chain: outcome }
        const facts = {
          handshakes: [{ name: "n1", ...handshake }],
          ownChain: [],
          nowMillis: yield* Clock.currentTimeMillis
        }
        const findings = applyRules(certificateRules("etcd"), facts)
        return findings.map(({ code, level }) => `${code} ${level}`)
      })
      yield* TestClock.setTime(yield* TestClock.withLive(Clock.currentTimeMillis))
      assert.deepStrictEqual(yield* found(cert), [])
      assert.deepStrictEqual(yield* found(other.certificate), ["etcd.certificateRefused problem"])
      yield* TestClock.adjust("23 hours")
      assert.deepStrictEqual(yield* found(cert), ["etcd.certificateExpires problem"])
      yield* TestClock.adjust("2 hours")
      const chain = yield* readPeerChain(origin, undefined, Duration.minutes(1))
      const findings = applyRules(peerCertificateRules("etcd"), {
        peers: [{ name: "n1", chain }],
        nowMillis: yield* Clock.currentTimeMillis
      })
      assert.match(findings[0]?.summary ?? "", /^the peer certificate of n1 expired on/)
    })
)
