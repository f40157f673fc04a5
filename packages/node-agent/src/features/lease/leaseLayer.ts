/** The election by a lease, and the operators' overrides beside that lease. */
import { hash } from "node:crypto"
import { readFile } from "node:fs/promises"
import { join } from "node:path"

import { FilePromiseStore, LeaderNote, LeaseElection, LeaseStore, PromiseStore, StoreNote } from "@coterie/election"
import { isKubernetes, openStore } from "@coterie/election/internal/openStore"
import { Cause, Context, Effect, Layer, Option, Predicate, Schema } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { openStateFolder } from "../../config/files/stateFolder.ts"
import { noteFileOf } from "../../runtime/election/namedNotes.ts"
import { messageOf } from "../../system/attempt.ts"
import { addressProblem, type LeaseConfig, storeOf } from "./config.ts"

/** Several clusters may share a store. Kubernetes allows no slash in a name. */
const leaseName = ({ cluster, election }: LeaseConfig) =>
  isKubernetes(storeOf(election)) ? `coterie-${cluster}` : `coterie/${cluster}`

/** The election. Fails with `AgentFailed` when the store's address can never work; a store that is down is waited for. */
export const leaseElection = (config: LeaseConfig) =>
  Layer.unwrap(
    Effect.map(formerTerm(config), (termsAbove) =>
      LeaseElection.layer({
        self: config.node.id,
        name: leaseName(config),
        ttl: config.election.lease,
        termsAbove
      })
    )
  ).pipe(Layer.provideMerge(storeLayer(config)))

/** A store takes only letters in the name of a note. Stored data depends on this. */
const inLetters = (name: string): string =>
  hash("sha256", name)
    .slice(0, 20)
    .replaceAll(/\d/g, (digit) => "ghijklmnop".charAt(Number(digit)))

/** The leader's note, or a further one. A leader that finds it empty fills it with what this agent kept as a voter. */
export const leaseNote = (config: LeaseConfig, name?: string) =>
  Layer.effect(
    LeaderNote,
    Effect.gen(function* () {
      const { open } = yield* LeaderNote
      const former = yield* formerNote(config, name)
      return {
        open: Effect.tap(open, (note) => note.change((text) => Effect.succeed(text === "" ? former : text)))
      }
    })
  ).pipe(
    Layer.provide(StoreNote.layer({ name: leaseName(config), note: name === undefined ? undefined : inLetters(name) })),
    Layer.provide(noteStore(config))
  )

/**
 * The note has connections of its own, except in Kubernetes and Redis: there the election's store puts it back after a
 * loss, and must have seen it.
 */
const noteStore = (config: LeaseConfig) =>
  Layer.unwrap(
    Effect.map(Effect.serviceOption(LeaseStore), (store) =>
      Option.isSome(store) && ["kubernetes", "redis"].includes(store.value.system)
        ? Layer.succeed(LeaseStore, store.value)
        : storeLayer(config)
    )
  )

const storeLayer = ({ election }: LeaseConfig) => {
  const address = storeOf(election)
  const problem = addressProblem(address)
  if (problem !== undefined) return unusable(problem)
  return Layer.catchCause(Layer.unwrap(openStore(address, election.lease)), (cause) =>
    unusable(messageOf(Cause.squash(cause)))
  )
}

const unusable = (detail: string): Layer.Layer<LeaseStore, AgentFailed> =>
  Layer.effectContext(new AgentFailed({ key: "election.store", detail }))

/**
 * The highest term that this agent voted in under `leased`; 0 if it never did. Fencing tokens of that time may still be
 * in users' databases.
 */
const formerTerm = Effect.fnUntraced(function* (config: LeaseConfig) {
  const path = join(yield* openStateFolder(config), "promise.json")
  return yield* Effect.mapError(
    Effect.scoped(
      Effect.flatMap(Layer.build(FilePromiseStore.layer(path)), (built) => Context.get(built, PromiseStore).load)
    ),
    ({ message }) =>
      new AgentFailed({
        key: "node.stateFolder",
        detail: `${message}; put another voter's copy in its place, or delete it if an agent has led by the lease already`
      })
  )
})

const decodeNote = Schema.decodeUnknownEffect(Schema.fromJsonString(Schema.Struct({ text: Schema.String })))

/** Empty for an agent that never voted. */
const formerNote = Effect.fnUntraced(function* (config: LeaseConfig, name: string | undefined) {
  const path = join(yield* openStateFolder(config), noteFileOf(name))
  return yield* Effect.tryPromise(() => readFile(path, "utf8")).pipe(
    Effect.flatMap(decodeNote),
    Effect.map(({ text }) => text),
    Effect.catch(({ cause }) =>
      Predicate.hasProperty(cause, "code") && cause.code === "ENOENT"
        ? Effect.succeed("")
        : Effect.fail(
            new AgentFailed({
              key: "node.stateFolder",
              detail: `${path} cannot be read; put another voter's copy in its place, or delete it if an agent has led by the lease already`
            })
          )
    )
  )
})
