/** What an operator typed as the address of an engine, and the URL that it stands for. */
import { listed } from "@coterie/election/rules"

import type { EngineAddress } from "../../../runtime/engines/EngineAddress.ts"
import type { EngineKind } from "../../../runtime/engines/EngineKind.ts"

/** A kind of engine that can be found at an address. */
export interface FindableKind extends EngineKind {
  readonly name: string
  readonly title: string
  readonly address: EngineAddress
}

/** The kinds that have an `address`. */
export const findableKinds = (kinds: Readonly<Record<string, EngineKind>>): ReadonlyArray<FindableKind> =>
  Object.entries(kinds).flatMap(([name, kind]) =>
    kind.address === undefined ? [] : [{ ...kind, name, title: kind.title ?? name, address: kind.address }]
  )

/** The end of a sentence about a server that was not found; empty if every kind has an `address`. */
export const unfindable = (kinds: Readonly<Record<string, EngineKind>>): string => {
  const names = Object.keys(kinds).filter((name) => kinds[name]?.address === undefined)
  return names.length === 0 ? "" : `; to find ${listed(names, "or")}, its defineEngine needs an address`
}

/** What a scheme says about the server. */
interface Scheme {
  readonly kinds: ReadonlyArray<FindableKind>
  readonly isSecure: boolean
  readonly port: number
}

const schemesOf = (kinds: ReadonlyArray<FindableKind>): ReadonlyMap<string, Scheme> => {
  const schemes = new Map<string, Scheme>()
  for (const kind of kinds)
    for (const [name, scheme] of Object.entries(kind.address.schemes)) {
      const known = schemes.get(name) ?? { ...scheme, kinds: [] }
      schemes.set(name, { ...known, kinds: [...known.kinds, kind] })
    }
  return schemes
}

/** Such as "rqlite, etcd, Valkey or Redis". */
export const anyOf = (kinds: ReadonlyArray<FindableKind>): string =>
  listed([...new Set(kinds.flatMap(({ title }) => title.split(" or ")))], "or")

/** The port at which most servers of this kind take clients. */
export const usualPort = ({ address }: EngineKind): number | undefined =>
  address?.usualPort ?? Object.values(address?.schemes ?? {})[0]?.port

/** For sentences about a wrong port. */
export const usualPorts = (kinds: ReadonlyArray<FindableKind>): string => {
  const ports = [...new Set(kinds.map((kind) => `${usualPort(kind)} for ${kind.title}`))]
  return `the usual ${ports.length === 1 ? "port is" : "ports are"} ${listed(ports)}`
}

/** An address, taken apart. */
export interface Target {
  readonly scheme: Scheme | undefined
  /** An IPv6 address has no brackets. */
  readonly host: string
  readonly port: number
  /** host:port; the only part that sentences may show. */
  readonly address: string
  readonly username: string | undefined
  readonly password: string | undefined
}

/** The addresses of a list with commas. A password may hold commas too, so a login ends at the last @ before the next scheme. */
export const splitAddresses = (text: string): ReadonlyArray<string> =>
  text.split(/,\s*(?=[a-z]+:\/\/)/i).flatMap((part) => {
    const [, prefix = "", hosts = ""] = /^(.*@|[a-z]+:\/\/)?(.*)$/is.exec(part.trim()) ?? []
    return hosts
      .split(",")
      .filter((host, index) => index === 0 || host.trim() !== "")
      .map((host) => prefix + host.trim())
  })

/** The target, or a sentence that repeats nothing of the text: it may hold a password. */
export const parseTarget = (text: string, kinds: ReadonlyArray<FindableKind>): Target | string => {
  const schemes = schemesOf(kinds)
  // The login ends at the last @, so that a password needs no escapes.
  const [, name, login, rest = ""] = /^(?:([a-z][a-z\d+.-]*):\/\/)?(?:(.*)@)?(.*)$/is.exec(text.trim()) ?? []
  const scheme = name === undefined ? undefined : schemes.get(name.toLowerCase())
  if (name !== undefined && scheme === undefined)
    return `the URL must begin with one of ${[...schemes.keys()].join(", ")}; or give only HOST:PORT`
  const url = URL.parse(`tcp://${rest}`)
  if (url === null || !isDialable(url))
    return "expected the address of one node, such as 10.0.0.1:4001, [fd00::1]:2379 or nats://10.0.0.1:4222"
  if (!/^\/?0?$/.test(url.pathname + url.search + url.hash)) return "the address must end after the port"
  const port = url.port === "" ? scheme?.port : Number(url.port)
  if (port === undefined) return `the address needs a port; ${usualPorts(kinds)}`
  const [username, ...password] = login?.split(":") ?? []
  return {
    scheme,
    host: url.hostname.replace(/^\[|\]$/g, ""),
    port,
    address: `${url.hostname}:${port}`,
    username: unescaped(username),
    password: unescaped(password.join(":"))
  }
}

const isDialable = ({ host, hostname, port }: URL): boolean =>
  hostname !== "" && port !== "0" && URL.canParse(`http://${host}`)

const unescaped = (text: string | undefined): string | undefined => {
  if (text === undefined || text === "") return undefined
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

/** The URL of a server of this kind at host:port, as `backend.url` takes it. */
export const urlOf = (kind: FindableKind, isSecure: boolean, address: string): string => {
  const schemes = Object.entries(kind.address.schemes)
  const [name] = schemes.find(([, scheme]) => scheme.isSecure === isSecure) ?? schemes[0] ?? []
  return `${name}://${address}`
}
