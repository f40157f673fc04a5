/** From an address to an engine of a known kind, with the credentials and the TLS settings that it gets. */
import { listed } from "@coterie/election/rules"
import { Effect, Result, Struct } from "effect"

import { CliFailure, exitCode, refusedError } from "../../cli/exit.ts"
import type { Access } from "../../engines/EngineAddress.ts"
import { onRunningTime } from "../../engines/runningTime.ts"
import { chooseLogin } from "./chooseLogin.ts"
import type { Contact } from "./Contact.ts"
import type { Server } from "./core/greeting.ts"
import { anyOf, type FindableKind, isSocket, parseTarget, type Target, urlOf } from "./core/target.ts"
import { findServer } from "./findServer.ts"
import type { Defaults } from "./readDefaults.ts"
import type { Endpoints } from "./readEndpoints.ts"
import { readAccess } from "./readLogin.ts"

/**
 * Fails with one sentence for a wrong flag or kind of server. Behind a load balancer it goes to one member, because the
 * answers of several would mix.
 */
export const makeContact = Effect.fnUntraced(function* (
  endpoints: Endpoints,
  target: Target,
  limits: Pick<Contact, "deadlineMillis" | "timeout">
) {
  const contact = yield* contactAt(endpoints, target, limits)
  const { access, address, isSecure, kind, timeout, url } = contact
  const engine = kind.address.configFor(url, Struct.pick(access, ["tls"]))
  const memberUrl = yield* kind.address.memberBehindProxy?.(engine, timeout) ?? Effect.undefined
  const member = parseTarget(memberUrl ?? "", endpoints.kinds)
  if (typeof member === "string" || isSocket(member) || member.scheme?.isSecure !== isSecure) return contact
  const direct = yield* contactAt(
    endpoints,
    { ...member, ...Struct.pick(target, ["username", "password"]) },
    limits
  ).pipe(Effect.orElseSucceed(() => contact))
  const proxy = `${address} is a proxy in front of several members of ${kind.title}`
  const remark =
    direct === contact
      ? `${proxy}, so their answers may mix; run this command where ${member.address} can be reached`
      : `${proxy}; using ${member.address}`
  return { ...direct, remarks: [...direct.remarks, remark] } satisfies Contact
})

const contactAt = Effect.fnUntraced(function* (
  endpoints: Endpoints,
  target: Target,
  limits: Pick<Contact, "deadlineMillis" | "timeout">
) {
  const given = yield* readAccess(target, endpoints.flags)
  const server = yield* Effect.mapError(
    onRunningTime(findWithAnyTls(endpoints, target, { access: given, timeout: limits.timeout })),
    ({ code, detail, problem }) => new CliFailure({ code, detail: detail + endpoints.unfindable, problem })
  )
  const wrong = whyUnfit(target, server, given)
  if (wrong !== undefined) return yield* refusedError(`${target.address} ${wrong}`)
  const contactAs = (kind: FindableKind) => withLogin(endpoints, target, { ...server, kind }, { given, limits })
  for (const kind of endpoints.kinds) {
    const { variantOf } = kind.address
    if (variantOf?.kind !== server.kind.name) continue
    const contact = yield* contactAs(kind)
    const isIt = yield* variantOf.test(kind.address.configFor(contact.url, contact.access), limits.timeout)
    // A configuration that has only the variant decides what the server does not tell.
    const configured = new Set(endpoints.defaults.map((one) => one.kind.name))
    if (isIt ?? (configured.has(kind.name) && !configured.has(variantOf.kind))) return contact
  }
  return yield* contactAs(server.kind)
})

const withLogin = Effect.fnUntraced(function* (
  endpoints: Endpoints,
  target: Target,
  { isSecure, kind, name }: Server,
  { given, limits }: { readonly given: Access; readonly limits: Pick<Contact, "deadlineMillis" | "timeout"> }
) {
  const defaults = endpoints.defaults.find((one) => one.kind.name === kind.name)
  const tls = isSecure ? defaults?.tls : undefined
  const { address } = target
  const url = urlOf(kind, isSecure, address)
  const urls = endpoints.targets
    .filter((one) => !isSocket(one) || kind.address.takesSockets === true)
    .map((one) => urlOf(kind, isSecure, one.address))
  const contact = {
    kind,
    isSecure,
    name,
    address,
    url,
    urls,
    access: withTls(given, tls),
    ...limits,
    remarks: []
  }
  const login = yield* chooseLogin(contact, target, defaults)
  const taken = [
    ...(endpoints.source === undefined ? [] : [{ what: "the address", source: endpoints.source }]),
    ...(login.source === undefined ? [] : [{ what: "the credentials", source: login.source }]),
    ...(tls === undefined ? [] : [{ what: "TLS", source: tls.source }])
  ]
  const using = [...Map.groupBy(taken, ({ source }) => source)].map(
    ([source, same]) => `${listed(same.map(({ what }) => what))} from ${source}`
  )
  const remarks = [...(using.length === 0 ? [] : [`using ${using.join("; ")}`]), ...(login.withheld ?? [])]
  return { ...contact, access: login.access, remarks } satisfies Contact
})

/** A flag wins over the default for the same file. */
const withTls = (given: Access, tls: Defaults["tls"]): Access =>
  tls === undefined ? given : { ...given, tls: { ...tls.value, ...given.tls } }

/** The kind is not known yet, so the TLS of each kind that the scheme allows is tried, and then that of the flags alone. */
const findWithAnyTls = Effect.fnUntraced(function* (
  { defaults, kinds }: Endpoints,
  target: Target,
  { access, timeout }: Pick<Contact, "access" | "timeout">
) {
  const candidates = defaults.flatMap(({ kind, tls }) =>
    target.scheme?.kinds.includes(kind) === false ? [] : (tls ?? [])
  )
  let refusal: CliFailure | undefined
  for (const tls of candidates) {
    const found = yield* Effect.result(findServer(target, kinds, { access: withTls(access, tls), timeout }))
    if (Result.isSuccess(found)) return found.success
    const { code, detail } = found.failure
    if (code === exitCode.unreachable) return yield* found.failure
    refusal ??= new CliFailure({ code, detail: `${detail} (with TLS from ${tls.source})` })
  }
  return yield* Effect.mapError(findServer(target, kinds, { access, timeout }), (failure) =>
    failure.code === exitCode.unreachable ? failure : (refusal ?? failure)
  )
})

/** Credentials that were meant for TLS must never travel in plain text. */
const whyUnfit = (
  { address, scheme }: Target,
  { isSecure, kind, unfit }: Server,
  { tls }: Access
): string | undefined => {
  const right = urlOf(kind, isSecure, address)
  if (isSocket({ address }) && kind.address.takesSockets !== true)
    return `is a Unix socket of ${kind.title}, which Coterie reads only over TCP; give a client URL with a host and a port`
  if (scheme?.kinds.includes(kind) === false)
    return `is ${kind.title}, not ${anyOf(scheme.kinds)}; use ${right}, or correct the port`
  if (!isSecure && (scheme?.isSecure === true || tls !== undefined))
    return `does not offer TLS; use ${right} without the --tls flags`
  return isSecure && scheme?.isSecure === false && kind.address.upgradesToTls !== true
    ? `requires TLS; use ${right}`
    : unfit
}
