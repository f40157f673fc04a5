import type { AddressInfo } from "node:net"
import { createServer } from "node:tls"

import { selfSigned } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Clock, Duration, Effect } from "effect"
import { TestClock } from "effect/testing"

import { checkCertificates, checkPeerCertificates } from "../../../src/engine/raft/certificates.ts"

it.effect(
  "a member's certificate is fine when new, a problem in its last hour, refused under another CA, and read at a peer port under any",
  () =>
    Effect.gen(function* () {
      const [{ certificate: cert, key }, other] = [yield* selfSigned, yield* selfSigned]
      const server = yield* Effect.acquireRelease(
        Effect.sync(() =>
          createServer({ cert, key }, (socket) => socket.on("error", () => undefined).resume())
        ),
        (open) => Effect.sync(() => open.close())
      )
      yield* Effect.promise(() => new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve)))
      const members = [{ name: "n1", origin: `https://127.0.0.1:${(server.address() as AddressInfo).port}` }]
      const found = (ca: string) =>
        Effect.map(
          checkCertificates(
            { engine: "etcd", tls: { ca, rejectUnauthorized: true } },
            members,
            Duration.minutes(1)
          ),
          ({ findings, unchecked }) => [
            ...findings.map(({ code, level }) => `${code} ${level}`),
            ...unchecked
          ]
        )
      yield* TestClock.setTime(yield* TestClock.withLive(Clock.currentTimeMillis))
      assert.deepStrictEqual(yield* found(cert), [])
      assert.deepStrictEqual(yield* found(other.certificate), ["etcd.certificateRefused problem"])
      yield* TestClock.adjust("23 hours")
      assert.deepStrictEqual(yield* found(cert), ["etcd.certificateExpires problem"])
      yield* TestClock.adjust("2 hours")
      const peers = members.map(({ name, origin }) => ({ name, peerOrigin: origin }))
      const { findings } = yield* checkPeerCertificates(
        { engine: "etcd", tls: undefined },
        peers,
        Duration.minutes(1)
      )
      assert.match(findings[0]?.summary ?? "", /^the peer certificate of n1 expired on/)
    })
)
