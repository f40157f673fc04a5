/**
 * Parses the replies of Valkey and Redis servers. A field that is missing or has another type reads as empty, 0 or
 * undefined.
 */

/** Slots from `first` to `last`, both included. */
export interface SlotRange {
  readonly first: number
  readonly last: number
}

/** A node as `CLUSTER SHARDS` lists it. */
export interface ShardNode {
  readonly id: string
  /** Where clients reach it, `host:port`; an IPv6 host stands in brackets. */
  readonly address: string
  readonly role: "primary" | "replica"
  readonly isOnline: boolean
}

/** A primary with its replicas and the slots that they hold. */
export interface Shard {
  /** Stays the same over failovers. */
  readonly id: string
  readonly slots: ReadonlyArray<SlotRange>
  readonly nodes: ReadonlyArray<ShardNode>
}

/** One job of Valkey's `CLUSTER GETSLOTMIGRATIONS`. Redis's tasks are read into the same words. */
export interface Migration {
  readonly name: string
  readonly operation: string
  readonly state: string
  readonly message: string
  /** How long the source held writes back; only Redis says so. */
  readonly pauseMillis?: number
}

/** A map reply by field name, from the flat list of RESP2. */
export const fieldsOf = (reply: unknown): ReadonlyMap<string, unknown> => {
  const fields = new Map<string, unknown>()
  const items = listOf(reply)
  for (let index = 0; index + 1 < items.length; index += 2) fields.set(textOf(items[index]), items[index + 1])
  return fields
}

/**
 * Reads `CLUSTER SHARDS`. `asked` is the address that answered: its host stands in for a node that announces none.
 * `isTls` chooses between the ports that a node announces.
 */
export const readShards = (reply: unknown, asked: string, isTls: boolean): ReadonlyArray<Shard> =>
  listOf(reply).map((entry) => {
    const shard = fieldsOf(entry)
    const nodes = listOf(shard.get("nodes")).map((node) => readNode(fieldsOf(node), asked, isTls))
    const bounds = listOf(shard.get("slots")).map(Number)
    const slots = bounds.flatMap((first, index) =>
      index % 2 === 0 ? [{ first, last: bounds[index + 1] ?? first }] : []
    )
    // Servers before Valkey 9 name no shard; its nodes stay together over a failover, so one of them can.
    const id = textOf(shard.get("id")) || (nodes.map((node) => node.id).toSorted()[0] ?? "")
    return { id, slots, nodes }
  })

const readNode = (node: ReadonlyMap<string, unknown>, asked: string, isTls: boolean): ShardNode => {
  // The endpoint "?" means that the node has no host name. The IP address "?" is a fault, and does not stand for the host that was asked.
  const endpoint = textOf(node.get("endpoint"))
  const announced = [endpoint === "?" ? "" : endpoint, textOf(node.get("ip"))].find((host) => host !== "")
  const port = node.get(isTls ? "tls-port" : "port") ?? node.get("port") ?? node.get("tls-port")
  return {
    id: textOf(node.get("id")),
    address: formatAddress(announced ?? parseAddress(asked).host, Number(port)),
    role: textOf(node.get("role")) === "master" ? "primary" : "replica",
    isOnline: textOf(node.get("health")) === "online"
  }
}

/** `host:port`, with an IPv6 host in brackets. */
export const formatAddress = (host: string, port: number): string =>
  host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`

/** Host, without brackets, and port of an address. */
export const parseAddress = (address: string): { readonly host: string; readonly port: number } => {
  const colon = address.lastIndexOf(":")
  return { host: address.slice(0, colon).replaceAll(/^\[|\]$/g, ""), port: Number(address.slice(colon + 1)) }
}

/** Where to connect: at the path of a Unix socket, or at a host and a port. */
export const endpointOf = (address: string): ReturnType<typeof parseAddress> | { readonly path: string } =>
  address.startsWith("/") ? { path: address } : parseAddress(address)

/** Reads `CLUSTER GETSLOTMIGRATIONS`, newest first. */
export const readMigrations = (reply: unknown): ReadonlyArray<Migration> =>
  listOf(reply).map((entry) => {
    const job = fieldsOf(entry)
    return {
      name: textOf(job.get("name")),
      operation: textOf(job.get("operation")),
      state: textOf(job.get("state")),
      message: textOf(job.get("message")).trim()
    }
  })

/**
 * Reads Redis's `CLUSTER MIGRATION STATUS`, newest first. An import that has failed is `retrying`, because its target
 * tries again by itself.
 */
export const readTasks = (reply: unknown): ReadonlyArray<Migration> =>
  listOf(reply).map((entry) => {
    const task = fieldsOf(entry)
    const isImport = textOf(task.get("operation")) === "import"
    const state = textOf(task.get("state"))
    const isRetrying = isImport && (state === "failed" || Number(task.get("retries")) > 0)
    return {
      name: textOf(task.get("id")),
      operation: isImport ? "IMPORT" : "EXPORT",
      state: taskEnds.get(state) ?? (isRetrying ? "retrying" : state),
      message: textOf(task.get("last_error")).trim(),
      pauseMillis: Number(task.get("write_pause_ms") ?? 0)
    }
  })

const taskEnds = new Map([
  ["completed", "success"],
  ["canceled", "cancelled"]
])

/** Reads `FUNCTION LIST WITHCODE`: the code of each library, by name. */
export const readLibraries = (reply: unknown): ReadonlyMap<string, string> =>
  new Map(
    listOf(reply)
      .map(fieldsOf)
      .map((library) => [textOf(library.get("library_name")), textOf(library.get("library_code"))])
  )

/** Whether a migration has come to its end. */
export const hasEnded = ({ state }: Migration): boolean =>
  state === "success" || state === "failed" || state === "cancelled"

/** All values of `INFO` or `CLUSTER INFO`, by name. */
export const readFields = (info: string): Readonly<Record<string, string>> =>
  Object.fromEntries([...info.matchAll(/^([^#:\s]+):(.*)$/gm)].map(([, name = "", value = ""]) => [name, value]))

/** A value of `INFO` or `CLUSTER INFO`; undefined when it is missing. */
export const readInfo = (info: string, name: string): string | undefined =>
  new RegExp(`^${name}:(.*?)\\r?$`, "m").exec(info)?.[1]

/** The items of a list reply; none when it is no list. */
export const listOf = (reply: unknown): ReadonlyArray<unknown> => (Array.isArray(reply) ? reply : [])

/** A text or number as text; empty for everything else. */
export const textOf = (reply: unknown): string =>
  typeof reply === "string" || typeof reply === "number" ? String(reply) : ""
