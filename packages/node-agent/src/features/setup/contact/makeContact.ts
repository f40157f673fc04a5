/** From the command line to an engine of a known kind. */
import { createSecureContext } from "node:tls"

import { Duration, Effect, Redacted, Result, Struct } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { Timeout } from "../../../cli/options.ts"
import { readTls } from "../../../runtime/engines/credentials.ts"
import type { EngineFlags } from "../commands.ts"
import type { Server } from "../core/recognize.ts"
import { kindNames, parseTarget, type Target, urlOf } from "../core/target.ts"
import type { Contact } from "./Contact.ts"
import { identify, type Stranger } from "./identify.ts"
import { openDriver } from "./openDriver.ts"
import { type Access, accessFor, readAccess } from "./readLogin.ts"

/** Fails with one sentence for a wrong address, flag or kind of server. */
export const makeContact = Effect.fnUntraced(function* (flags: EngineFlags) {
  const target = parseTarget(flags.url)
  if (typeof target === "string") return yield* new CliFailure({ code: exitCode.usage, detail: target })
  const given = yield* readAccess(target, flags)
  // A server that hangs costs three requests.
  const patience = Duration.divideUnsafe(yield* Timeout, 4)
  const found = yield* identify(target, { patience, tls: yield* tlsOptions(given) })
  const server: Server =
    found.kind === undefined ? yield* etcdOverGrpc(target, found, { access: given, patience }) : found
  const wrong = whyUnfit(target, server, given)
  if (wrong !== undefined)
    return yield* new CliFailure({ code: exitCode.refused, detail: `${target.address} ${wrong}` })
  const { isSecure, kind, name } = server
  const access = yield* accessFor(kind, given, target)
  return {
    kind,
    isSecure,
    name,
    address: target.address,
    url: urlOf(kind, isSecure, target.address),
    access,
    patience
  } satisfies Contact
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

/** etcd with `--listen-client-http-urls` speaks only gRPC at its client port. */
const etcdOverGrpc = Effect.fnUntraced(function* (
  { address }: Target,
  { failure, isSecure }: Stranger,
  { access, patience }: Pick<Contact, "access" | "patience">
) {
  if (failure.code === exitCode.unreachable) return yield* failure
  const driver = yield* openDriver(
    { kind: "etcd", access: Struct.pick(access, ["tls"]), patience },
    urlOf("etcd", isSecure, address)
  )
  const read = yield* Effect.result(Effect.timeout(driver.status("default"), patience))
  const isEtcd = Result.isSuccess(read) || read.failure.message.includes("etcdserver:")
  return isEtcd ? ({ kind: "etcd", isSecure } satisfies Server) : yield* failure
}, Effect.scoped)

/** A login that was meant for TLS must never travel in plain text. */
const whyUnfit = (
  { address, scheme }: Target,
  { isSecure, kind, unfit }: Server,
  { tls }: Access
): string | undefined => {
  const right = urlOf(kind, isSecure, address)
  if (scheme?.kinds.includes(kind) === false)
    return `is ${kindNames[kind]}, not ${scheme.kinds.map((other) => kindNames[other]).join(" or ")}; use ${right}, or correct the port`
  if (!isSecure && (scheme?.isSecure === true || tls !== undefined))
    return `does not offer TLS; use ${right} without the --tls flags`
  // NATS switches to TLS by itself.
  return isSecure && scheme?.isSecure === false && kind !== "nats" ? `requires TLS; use ${right}` : unfit
}
