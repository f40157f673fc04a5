/** Finds out which engine is at an address, or else which other port of an engine. It sends no credentials. */
import { createSecureContext } from "node:tls"

import { Duration, Effect, Redacted, Struct } from "effect"

import { CliFailure, exitCode, refusedError, usageError } from "../../cli/exit.ts"
import { readTls } from "../../engines/credentials.ts"
import type { Access } from "../../engines/EngineAddress.ts"
import type { Contact } from "./Contact.ts"
import type { Server } from "./core/greeting.ts"
import { type FindableKind, isSocket, type Target, urlOf } from "./core/target.ts"
import { identify, type UnknownServer } from "./identify.ts"

type Asking = Pick<Contact, "access" | "timeout">

/** Fails with one sentence if no engine takes clients there. */
export const findServer = Effect.fnUntraced(function* (
  target: Target,
  kinds: ReadonlyArray<FindableKind>,
  asking: Asking
): Effect.fn.Return<Server, CliFailure> {
  const { access, timeout } = asking
  const { kinds: named = [], isSecure = false } = target.scheme ?? {}
  // A kind that cannot recognize its servers goes by the scheme alone.
  const assumed = named
    .filter(({ address }) => address.recognize === undefined)
    .map((kind): Server => ({ kind, isSecure }))
  if (assumed[0] !== undefined && assumed.length === named.length) return assumed[0]
  const found = yield* identify(target, kinds, { timeout, tls: yield* tlsOptions(access) })
  if (isSocket(target)) return found.kind === undefined ? yield* found.failure : found
  if (found.kind === undefined) return yield* askEachKind({ ...asking, target, kinds }, found, assumed[0])
  if (found.mayBeOtherPort === true) yield* refuseOtherPort({ ...asking, target }, found.kind, found.isSecure)
  return found
})

type Port = Asking & { readonly target: Target }

const engineAt = ({ access, target }: Port, kind: FindableKind, isSecure: boolean): object =>
  kind.address.configFor(urlOf(kind, isSecure, target.address), Struct.pick(access, ["tls"]))

/** For a server whose greeting no kind has recognized. */
const askEachKind = Effect.fnUntraced(function* (
  port: Port & { readonly kinds: ReadonlyArray<FindableKind> },
  { failure, hasHungUp, isSecure }: UnknownServer,
  assumed: Server | undefined
): Effect.fn.Return<Server, CliFailure> {
  const { access, kinds, target, timeout } = port
  if (failure.code === exitCode.unreachable) {
    const sentences = yield* Effect.forEach(
      target.scheme?.kinds ?? kinds,
      (kind) =>
        kind.address.explainSilence?.(engineAt(port, kind, access.tls !== undefined), timeout) ?? Effect.undefined,
      { concurrency: "unbounded" }
    )
    const detail = sentences.find((sentence) => sentence !== undefined)
    return yield* detail === undefined ? failure : new CliFailure({ code: exitCode.unreachable, detail })
  }
  for (const kind of kinds)
    if (yield* kind.address.probe?.(engineAt(port, kind, isSecure), timeout) ?? Effect.succeed(false))
      return { kind, isSecure }
  if (assumed !== undefined) return assumed
  const refusals = kinds.map((kind) => refuseOtherPort(port, kind, isSecure))
  const guesses = hasHungUp ? kinds.map((kind) => refusePeerPort(port, kind)) : []
  yield* Effect.all([...refusals, ...guesses], { concurrency: "unbounded" })
  return yield* failure
})

const refuseOtherPort = (port: Port, kind: FindableKind, isSecure: boolean): Effect.Effect<void, CliFailure> =>
  Effect.flatMap(
    kind.address.explainOtherPort?.(engineAt(port, kind, isSecure), port.timeout) ?? Effect.undefined,
    (detail) => (detail === undefined ? Effect.void : Effect.fail(refusedError(detail)))
  )

/** A port for peers tells nothing about itself, so the evidence is a server at the port for clients that goes with it. */
const refusePeerPort = Effect.fnUntraced(function* ({ access, target, timeout }: Port, kind: FindableKind) {
  const { peerPort } = kind.address
  if (peerPort === undefined || target.port <= peerPort.offset) return undefined
  const port = target.port - peerPort.offset
  const address = target.address.replace(/\d+$/, String(port))
  const options = { timeout: Duration.divideUnsafe(timeout, 2), tls: yield* tlsOptions(access) }
  const found = yield* Effect.orElseSucceed(identify({ ...target, port, address }, [kind], options), () => undefined)
  if (found?.kind !== undefined)
    return yield* refusedError(
      `${target.address} is probably the ${peerPort.name} port of ${kind.title}; try ${address}`
    )
  return undefined
})

const tlsOptions = Effect.fnUntraced(function* ({ tls }: Access) {
  if (tls === undefined) return {}
  const { key, ...rest } = yield* Effect.mapError(readTls(tls, "backend"), ({ detail }) => usageError(detail))
  const options = { ...rest, ...(key && { key: Redacted.value(key) }) }
  const secureContext = yield* Effect.try({
    try: () => createSecureContext(options),
    catch: () => usageError("--tls-cert and --tls-key must be a certificate and its own key, without a passphrase")
  })
  return { secureContext, rejectUnauthorized: tls.verify }
})
