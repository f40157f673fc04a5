/** From the command line to an engine of a known kind. */
import { createSecureContext } from "node:tls"

import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Redacted, Struct } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { Timeout } from "../../../cli/options.ts"
import { builtInEngines } from "../../../engines/builtIn.ts"
import type { Feature } from "../../../Feature.ts"
import { readTls } from "../../../runtime/engines/credentials.ts"
import type { Access } from "../../../runtime/engines/EngineAddress.ts"
import type { EngineKind } from "../../../runtime/engines/EngineKind.ts"
import { engineKindsOf } from "../../../runtime/engines/Engines.ts"
import type { EngineFlags } from "../commands.ts"
import type { Server } from "../core/greeting.ts"
import {
  anyOf,
  type FindableKind,
  findableKinds,
  parseTarget,
  type Target,
  unfindable,
  urlOf
} from "../core/target.ts"
import type { Contact } from "./Contact.ts"
import { identify } from "./identify.ts"
import { accessFor, readAccess } from "./readLogin.ts"

/** The part of `--timeout` that requests may use. The rest is for the start of the process, and for the report. */
const requestShare = 0.85

/** The built-in engines and those of the features, by their `backend.kind`. */
export const allKinds = (features: ReadonlyArray<Feature>): Readonly<Record<string, EngineKind>> => ({
  ...builtInEngines,
  ...engineKindsOf(features)
})

/** Fails with one sentence for a wrong address, flag or kind of server. */
export const makeContact = Effect.fnUntraced(function* (
  features: ReadonlyArray<Feature>,
  flags: EngineFlags & { readonly url: string }
) {
  const whole = yield* Timeout
  const deadlineMillis = (yield* monotonicMillis) + requestShare * Duration.toMillis(whole)
  const all = allKinds(features)
  const kinds = findableKinds(all)
  const orUnfindable = ({ code, detail }: Pick<CliFailure, "code" | "detail">) =>
    new CliFailure({ code, detail: detail + unfindable(all) })
  const target = parseTarget(flags.url, kinds)
  if (typeof target === "string") return yield* orUnfindable({ code: exitCode.usage, detail: target })
  const given = yield* readAccess(target, flags)
  // A server that hangs costs three requests.
  const timeout = Duration.divideUnsafe(whole, 4)
  const server = yield* Effect.mapError(findServer(target, kinds, { access: given, timeout }), orUnfindable)
  const wrong = whyUnfit(target, server, given)
  if (wrong !== undefined)
    return yield* new CliFailure({ code: exitCode.refused, detail: `${target.address} ${wrong}` })
  const { isSecure, kind, name } = server
  return {
    kind,
    isSecure,
    name,
    address: target.address,
    url: urlOf(kind, isSecure, target.address),
    access: yield* accessFor(kind, given, target),
    timeout,
    deadlineMillis
  } satisfies Contact
})

const findServer = Effect.fnUntraced(function* (
  target: Target,
  kinds: ReadonlyArray<FindableKind>,
  { access, timeout }: Pick<Contact, "access" | "timeout">
) {
  const { kinds: named = [], isSecure = false } = target.scheme ?? {}
  // A kind that cannot recognize its servers goes by the scheme alone.
  const assumed = named
    .filter(({ address }) => address.recognize === undefined)
    .map((kind): Server => ({ kind, isSecure }))
  if (assumed[0] !== undefined && assumed.length === named.length) return assumed[0]
  const found = yield* identify(target, kinds, { timeout, tls: yield* tlsOptions(access) })
  if (found.kind !== undefined) return found
  const engineOf = (kind: FindableKind, hasTls: boolean) =>
    kind.address.configFor(urlOf(kind, hasTls, target.address), Struct.pick(access, ["tls"]))
  if (found.failure.code === exitCode.unreachable) {
    const sentences = yield* Effect.forEach(
      named.length === 0 ? kinds : named,
      (kind) =>
        kind.address.explainSilence?.(engineOf(kind, access.tls !== undefined), timeout) ?? Effect.undefined,
      { concurrency: "unbounded" }
    )
    const detail = sentences.find((sentence) => sentence !== undefined) ?? found.failure.detail
    return yield* new CliFailure({ code: exitCode.unreachable, detail })
  }
  for (const kind of kinds) {
    const server: Server = { kind, isSecure: found.isSecure }
    if (yield* kind.address.probe?.(engineOf(kind, found.isSecure), timeout) ?? Effect.succeed(false))
      return server
  }
  return assumed[0] ?? (yield* found.failure)
})

const tlsOptions = Effect.fnUntraced(
  function* ({ tls }: Access) {
    if (tls === undefined) return {}
    const { key, ...rest } = yield* readTls(tls, "backend")
    const options = { ...rest, ...(key && { key: Redacted.value(key) }) }
    return { secureContext: yield* Effect.try(() => createSecureContext(options)) }
  },
  Effect.mapError(
    () =>
      new CliFailure({
        code: exitCode.usage,
        detail: "--tls-cert and --tls-key must be a certificate and its own key, without a passphrase"
      })
  )
)

/** A login that was meant for TLS must never travel in plain text. */
const whyUnfit = (
  { address, scheme }: Target,
  { isSecure, kind, unfit }: Server,
  { tls }: Access
): string | undefined => {
  const right = urlOf(kind, isSecure, address)
  if (scheme?.kinds.includes(kind) === false)
    return `is ${kind.title}, not ${anyOf(scheme.kinds)}; use ${right}, or correct the port`
  if (!isSecure && (scheme?.isSecure === true || tls !== undefined))
    return `does not offer TLS; use ${right} without the --tls flags`
  return isSecure && scheme?.isSecure === false && kind.address.upgradesToTls !== true
    ? `requires TLS; use ${right}`
    : unfit
}
