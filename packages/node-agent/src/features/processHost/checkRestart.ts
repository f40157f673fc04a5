/** Finds the files with which a restarted replica would not come back, or would lock an agent out. */
import { Membership, PeerCall, PeerCalls } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { Effect, Schema } from "effect"

import { certificatesIn, checkTlsFiles, isTrusted } from "../../config/files/certificates.ts"
import { plainLines } from "../../config/files/readArmoured.ts"
import { loadedTexts } from "../../engines/credentials.ts"
import type { TlsListener } from "../../engines/EngineHosting.ts"
import { fromSentence, Refused, type ReplicaFailure } from "../../hosting/replicaFailure.ts"
import { type Answer, gather, livingAgents } from "../../peers/gather.ts"
import { OpenEngines } from "../../runtime/engines/OpenEngines.ts"
import { unverified } from "./commandLine.ts"
import { requireOwnProcess } from "./processes.ts"
import type { HostParts, ReplicaHome } from "./replicaHome.ts"
import { startFiles } from "./startFiles.ts"
import { clientCaPathIn } from "./tenancy.ts"

/** The public part of an agent's credentials. */
const Identity = Schema.Struct({
  username: Schema.optional(Schema.String),
  certificate: Schema.optional(Schema.String)
})

type Agents = ReadonlyArray<Answer<typeof Identity.Type>>

const identityCall = PeerCall.make({
  name: "host.identity",
  reply: Identity,
  timeout: "2 seconds",
  isSlow: true,
  replyBytesMax: 65_536
})

/**
 * Returns a check that fails with the reason. It covers every agent that responds, because all of them connect to each
 * replica.
 */
export const makeCheckRestart = Effect.fnUntraced(function* ({ engine, profiles }: HostParts) {
  const { members, self } = yield* Membership
  const calls = yield* PeerCalls
  const { all } = yield* OpenEngines
  const own = Effect.gen(function* () {
    const { tls, username } = all[0]?.login() ?? {}
    const texts = tls?.[loadedTexts]
    // The file may hold the key too.
    const chain = yield* Effect.orElseSucceed(certificatesIn("", plainLines(texts?.cert ?? "")), () => undefined)
    return { username, certificate: chain?.join("") }
  })
  yield* identityCall.serve(calls, () => own)
  const { get: askAgents } = yield* makeSteadyCache(
    Effect.flatMap(members, (known) =>
      gather(livingAgents(known).toSorted(), (id) => (id === self ? own : identityCall.call(calls, id)))
    ),
    "500 millis"
  )
  return Effect.fnUntraced(function* (home: ReplicaHome) {
    yield* requireOwnProcess(home.record().process)
    const { flags } = yield* Effect.tap(profiles.of(home.record()), profiles.sandboxOf)
    if (home.record().tenancy?.clientCa !== undefined && clientCaPathIn(engine, flags) === undefined)
      return yield* new Refused({ message: unverified(home.record()) })
    const { listeners, read, users } = startFiles(engine, home.directory, flags)
    const agents: Agents = (yield* askAgents).answers
    for (const listener of listeners) yield* checkListener(listener, read, agents)
    if (users === undefined) return
    const problem = engine.lockoutProblem?.(
      yield* read(users),
      flags,
      agents.map(({ value }) => value.username)
    )
    if (problem !== undefined) return yield* new Refused({ message: `${users} would lock the agents out: ${problem}` })
  })
})

const checkListener = Effect.fnUntraced(function* (
  listener: TlsListener,
  read: (path: string | undefined) => Effect.Effect<string, ReplicaFailure>,
  agents: Agents
) {
  const { ca, cert, key, verifies } = listener
  const texts = { ca: yield* read(ca), cert: yield* read(cert), key: yield* read(key) }
  yield* checkTlsFiles(listener, texts)
  if (ca === undefined || verifies === undefined) return
  const trusted = yield* certificatesIn(ca, texts.ca)
  const callers =
    verifies === "peers"
      ? [{ title: `the peer certificate ${cert}`, text: texts.cert }]
      : agents.map(({ agent, value }) => ({
          title: `the certificate of agent ${agent}`,
          text: value.certificate ?? ""
        }))
  for (const { text, title } of callers)
    if (text !== "" && !isTrusted(yield* certificatesIn(title, text), trusted))
      return yield* new Refused({
        message: `${ca} would lock the ${verifies} out: it lacks the CA of ${title}; keep both CAs in it until all certificates are replaced`
      })
}, fromSentence)
