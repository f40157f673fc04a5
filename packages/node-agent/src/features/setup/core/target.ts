/** What an operator typed as the address of an engine, and the URL that it stands for. */

/** The kinds of engine that are recognized; `valkey` includes Redis. */
export type Kind = "rqlite" | "etcd" | "nats" | "valkey"

/** How sentences name each kind. */
export const kindNames = { rqlite: "rqlite", etcd: "etcd", nats: "NATS", valkey: "Valkey or Redis" } as const

/** What a scheme says about the server. */
interface Scheme {
  readonly kinds: ReadonlyArray<Kind>
  readonly isSecure: boolean
  readonly port: number
}

const schemes: ReadonlyMap<string, Scheme> = new Map<string, Scheme>([
  ["http", { kinds: ["rqlite", "etcd"], isSecure: false, port: 80 }],
  ["https", { kinds: ["rqlite", "etcd"], isSecure: true, port: 443 }],
  ["nats", { kinds: ["nats"], isSecure: false, port: 4222 }],
  ["tls", { kinds: ["nats"], isSecure: true, port: 4222 }],
  ["valkey", { kinds: ["valkey"], isSecure: false, port: 6379 }],
  ["valkeys", { kinds: ["valkey"], isSecure: true, port: 6379 }],
  ["redis", { kinds: ["valkey"], isSecure: false, port: 6379 }],
  ["rediss", { kinds: ["valkey"], isSecure: true, port: 6379 }]
])

/** For sentences about a wrong port. */
export const usualPorts =
  "the usual ports are 4001 for rqlite, 2379 for etcd, 4222 for NATS and 6379 for Valkey"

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

/** The target, or a sentence that repeats nothing of the text: it may hold a password. */
export const parseTarget = (text: string): Target | string => {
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
  if (port === undefined) return `the address needs a port; ${usualPorts}`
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
export const urlOf = (kind: Kind, isSecure: boolean, address: string): string => {
  const [name] =
    [...schemes].find(([, found]) => found.kinds.includes(kind) && found.isSecure === isSecure) ?? []
  return `${name}://${address}`
}
