/** Shows in each agent's status what is wrong with the credentials of all agents. */
import { applyRules, expiryOf } from "@coterie/election/rules"
import { Membership, PeerCall } from "@coterie/membership"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Array as Arr, Clock, Effect, Redacted, Schema } from "effect"

import { certificatesIn, chainOf } from "../../config/files/certificates.ts"
import { FilesInUse, type FollowedFiles } from "../../config/files/FilesInUse.ts"
import { plainLines } from "../../config/files/readArmoured.ts"
import { readSecret } from "../../config/files/readSecret.ts"
import type { Login } from "../../config/sections/engineKeys.ts"
import { gather, livingAgents } from "../../peers/gather.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { OpenEngines } from "../engines/OpenEngines.ts"
import { Status } from "../status/Status.ts"
import { type CredentialFacts, credentialRules } from "./core/rules.ts"

const credentialsCall = PeerCall.make({
  name: "agents.credentials",
  reply: Schema.Struct({
    agent: Schema.String,
    expiring: Schema.Array(
      Schema.Struct({
        file: Schema.String,
        level: Schema.Literals(["note", "problem"]),
        isOfCa: Schema.Boolean,
        isPast: Schema.Boolean,
        date: Schema.String
      })
    ),
    unusable: Schema.Array(Schema.Struct({ key: Schema.String, error: Schema.String })),
    unloaded: Schema.Array(Schema.String)
  }),
  timeout: "1 second"
})

/** Responds to the other agents until the scope closes. */
export const reportCredentials = Effect.gen(function* () {
  const { calls } = yield* PeerNetwork
  const { members, self } = yield* Membership
  const registry = yield* FilesInUse
  const engines = yield* OpenEngines
  const own: Effect.Effect<CredentialFacts> = Effect.gen(function* () {
    const followed = Array.from(registry ?? [], ([key, read]) => ({ key, ...read() }))
    return {
      agent: self,
      expiring: Arr.dedupe((yield* Effect.forEach(followed, expiring)).flat()),
      unusable: followed.flatMap(({ error, key }) => (error === undefined ? [] : [{ key, error }])),
      unloaded: (yield* Effect.forEach(engines.all, ({ login }) => unloaded(login()))).flat()
    }
  })
  yield* credentialsCall.serve(calls, () => own)
  const ask = Effect.fnUntraced(function* (ids: ReadonlyArray<string>) {
    const { answers, silent } = yield* gather(ids, (id) => (id === self ? own : credentialsCall.call(calls, id)))
    const usesTls = Array.from(registry?.values() ?? []).some((read) => read().paths.cert !== undefined)
    return {
      findings: answers.flatMap(({ value }) => applyRules(credentialRules, value)),
      unchecked: (usesTls ? silent : []).map(({ agent }) => ({
        what: `the certificates of agent ${agent}`,
        needs: "a response from that agent"
      }))
    }
  })
  yield* (yield* Status).reportFindings("agents.credentials", {
    read: Effect.flatMap(members, (all) => ask(livingAgents(all).toSorted())),
    // In the background, each agent checks only its own files.
    watch: (report) => Effect.flatMap(ask([self]), report).pipe(Effect.delay("30 seconds"), Effect.forever)
  })
})

const expiring = Effect.fnUntraced(
  function* ({ paths: { ca, cert: file }, texts }: FollowedFiles) {
    if (file === undefined) return []
    const trusted = ca === undefined ? [] : yield* certificatesIn(ca, plainLines(texts?.ca ?? ""))
    const chain = chainOf(yield* certificatesIn(file, plainLines(texts?.cert ?? "")), trusted).map(
      ({ validFromDate: from, validToDate: to }) => ({
        fromMillis: from.getTime(),
        toMillis: to.getTime(),
        to: to.toISOString()
      })
    )
    return expiryOf(chain, yield* Clock.currentTimeMillis).map((expiry) => Object.assign({ file }, expiry))
  },
  // Files that have never been usable have a finding of their own.
  Effect.orElseSucceed(() => [])
)

const unloaded = ({ password, password_file: file }: Login): Effect.Effect<ReadonlyArray<string>> =>
  file === undefined || !Redacted.isRedacted(password)
    ? Effect.succeed([])
    : readSecret(file).pipe(
        Effect.match({
          onSuccess: (text) => (text === Redacted.value(password) ? [] : [file]),
          onFailure: () => [file]
        }),
        // A disk that hangs has findings of its own, and must not hold the status up.
        Effect.timeoutOrElse({ duration: "500 millis", orElse: () => Effect.succeed([]) }),
        Effect.provide(NodeFileSystem.layer)
      )
