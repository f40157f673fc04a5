/**
 * Stores the tenants' CA files, by their hash. The registry has room only for that hash.
 *
 * The agent that gets a file gives it to all living agents before the group's settings name it. A node that lacks it
 * later, such as a new machine, fetches it from any other. The hash proves that it is the right file, so neither call
 * needs to trust its peer. A node keeps a file for as long as one of its replicas needs it.
 */
import { readdir, readFile, rm, stat } from "node:fs/promises"
import { join } from "node:path"

import { Membership, PeerCall, PeerCalls } from "@coterie/membership"
import { replaceFile } from "@coterie/membership/internal/replaceFile"
import { Clock, Effect, Schema, Semaphore } from "effect"

import { Failed, toSentence, tryTo } from "../../../hosting/replicaFailure.ts"
import { gather, livingAgents } from "../../../peers/gather.ts"
import { ifMissing } from "../../../system/attempt.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { hashOfCa } from "./clientCaFile.ts"

const limits = { error: Schema.String, timeout: "3 seconds", isSlow: true } as const

const Hash = Schema.String.check(Schema.isPattern(/^[\da-f]{32}$/))

const fetchCall = PeerCall.make({
  name: "replicas.client-ca",
  request: Hash,
  reply: Schema.String,
  ...limits
})

const storeCall = PeerCall.make({ name: "replicas.store-client-ca", request: Schema.String, ...limits })

/** A group's first replica may take this long to get its data, and the other nodes their replicas. */
const unusedMillis = 3_600_000

export type ClientCas = Effect.Success<ReturnType<typeof openClientCas>>

/** Serves the other agents until the scope closes. */
export const openClientCas = Effect.fnUntraced(function* (directory: string) {
  const { members, self } = yield* Membership
  const calls = yield* PeerCalls
  const { required } = yield* Overrides
  const pathOf = (hash: string) => join(directory, `${hash}.pem`)
  const turn = yield* Semaphore.make(1)
  const read = (hash: string) =>
    Effect.filterOrFail(
      tryTo(`read ${pathOf(hash)}`, () => readFile(pathOf(hash), "utf8")),
      (text) => hashOfCa(text) === hash,
      () => new Failed({ message: `${pathOf(hash)} is damaged` })
    )
  const store = (text: string) =>
    turn.withPermit(tryTo(`write to ${directory}`, () => replaceFile(pathOf(hashOfCa(text)), text)))
  yield* fetchCall.serve(calls, (hash) => toSentence(read(hash)))
  yield* storeCall.serve(calls, (text) => toSentence(Effect.andThen(required, store(text))))
  const fetch = Effect.fnUntraced(function* (hash: string) {
    const { answers } = yield* gather(
      livingAgents(yield* members).filter((id) => id !== self),
      (id) => fetchCall.call(calls, id, hash)
    )
    const text = answers.find(({ value }) => hashOfCa(value) === hash)?.value
    if (text === undefined)
      return yield* new Failed({
        message: "no agent that responds has the group's CA; give it again with coterie group set --client-ca"
      })
    return yield* Effect.as(Effect.ignore(store(text)), text)
  })
  return {
    textOf: (hash: string) => read(hash).pipe(Effect.catch(() => fetch(hash))),
    /** Whether most living agents have stored it. */
    share: Effect.fnUntraced(function* (text: string) {
      const agents = livingAgents(yield* members)
      const { answers } = yield* gather(agents, (id): Effect.Effect<void, unknown> =>
        id === self ? store(text) : storeCall.call(calls, id, text)
      )
      return 2 * answers.length > agents.length
    }),
    /** Deletes the files that this node has had for a while, and does not use. */
    prune: Effect.fnUntraced(function* (used: ReadonlyArray<string | undefined>) {
      const before = (yield* Clock.currentTimeMillis) - unusedMillis
      yield* tryTo(`clean ${directory}`, async () => {
        for (const name of await readdir(directory).catch(ifMissing([])))
          if (!used.includes(name.replace(/\.pem$/, "")) && (await stat(join(directory, name))).mtimeMs < before)
            await rm(join(directory, name))
      })
    })
  }
})
