/** The keys of the engines beside an agent, each where its kind takes it. */
import { Predicate, Schema } from "effect"

import { engineProblems, systemProblems } from "./backendProblems.ts"
import {
  FilePath,
  httpOrigin,
  listOf,
  identifier,
  matching,
  name,
  NatsUrl,
  once,
  optional,
  required,
  Secret,
  section,
  Switch,
  ValkeyUrl,
  withDefault
} from "./configValues.ts"
import { sectionBy } from "./sectionBy.ts"

const user = {
  username: optional(
    matching(/^[^:\s]{1,256}$/, "1 to 256 characters without spaces and colons"),
    "User name for the engine."
  ),
  password: optional(Secret, "Password for the engine. Prefer `password_file`."),
  password_file: optional(FilePath, "File that holds the password.")
}

/** NATS has these instead of a user. */
const token = {
  token: optional(Secret, "Token instead of a user. Prefer `token_file`."),
  token_file: optional(FilePath, "File that holds the token."),
  credentials_file: optional(FilePath, "File with a JWT and its key (`.creds`) instead of a user.")
}

/** Who asks an engine: a user, or with NATS a token or credentials. */
export type Login = Schema.Struct.Type<typeof user & typeof token>

const tls = {
  tls: optional(
    section({
      ca: optional(FilePath, "PEM file of the authorities that may sign the engine's certificate."),
      cert: optional(FilePath, "PEM file of this client's certificate."),
      key: optional(FilePath, "PEM file of this client's key."),
      verify: withDefault(Switch, true, "Refuse a certificate that does not verify. Default: true.")
    }).check(
      Schema.makeFilter(({ cert, key }) =>
        (cert === undefined) === (key === undefined) ? undefined : "needs cert and key together"
      )
    ),
    "TLS to the engine. Needed only for private authorities and client certificates."
  )
}

const localNode = "Address of the local engine node. With rqlite and etcd its group is called `default`."

/** Engines that do not tell of their groups. */
const grouped = (url: ReturnType<typeof httpOrigin>) => ({
  url: optional(url, localNode),
  groups: optional(
    listOf(
      section({
        name: required(name(128), "Name of the group in status, metrics and decisions."),
        url: required(url, "Address of the group's local engine node.")
      }),
      1000
    ).check(once(({ name }) => name, "name")),
    "Several groups, each with its local engine node, instead of `url`."
  )
})

/** Engines whose servers tell of each other. */
const clustered = (url: typeof NatsUrl) => ({
  url: required(url, localNode),
  servers: optional(
    listOf(url, 1000),
    "Further servers of the cluster, in case the local one does not tell of them or is down."
  )
})

const engines = {
  rqlite: {
    ...grouped(httpOrigin("http://127.0.0.1:4001")),
    dataFolder: optional(
      FilePath,
      "Folder whose `*/cluster-state.json` files name the groups. Read before each evaluation."
    ),
    ...user,
    ...tls
  },
  etcd: { ...grouped(httpOrigin("http://127.0.0.1:2379")), ...user, ...tls },
  nats: {
    ...clustered(NatsUrl),
    consumers: optional(Switch, "Whether replicated consumers are groups too. Default: true."),
    ...user,
    ...token,
    system: optional(
      section({ ...user, ...token }).check(Schema.makeFilter(systemProblems)),
      "Login of the system account, with the keys from `username` to `credentials_file`. Adds terms and the group `meta`."
    ),
    ...tls
  },
  valkey: { ...clustered(ValkeyUrl), ...user, ...tls }
}

/** The only engine beside an agent. */
export const Backend = sectionBy({
  tag: "kind",
  description:
    "The engine beside this agent: leaders are placed in rqlite, etcd and NATS JetStream, slots in a Valkey Cluster.",
  shared: {},
  cases: { none: {}, ...engines },
  untagged: (written) => (Predicate.isObject(written) && Object.keys(written).length > 0 ? undefined : "none")
}).check(Schema.makeFilter(engineProblems))

/** One of several engines beside an agent. */
export const NamedBackend = sectionBy({
  tag: "kind",
  description: "Kind of the engine. Its other keys are those of `backend`.",
  shared: {
    name: required(
      identifier(32),
      "Name of the engine. With several engines, ids of groups begin with it: `jobs/stream/ORDERS`."
    )
  },
  cases: engines
}).check(Schema.makeFilter(engineProblems))

/** Refuses a list with a second Valkey Cluster. */
export const oneValkey = Schema.makeFilter((engines: ReadonlyArray<{ readonly kind: string }>) =>
  engines
    .flatMap(({ kind }, index) => (kind === "valkey" ? [index] : []))
    .slice(1)
    .map((index) => ({ path: [index], issue: "is a second Valkey Cluster; an agent balances one" }))
)

/** The keys of an engine, of any kind or of one. */
export type Engine<Kind extends string = string> = Extract<
  typeof Backend.Type | typeof NamedBackend.Type,
  { readonly kind: Kind }
>

/** An engine, and the path of its section in the configuration. */
export interface EngineAt<Kind extends string = string> {
  readonly path: ReadonlyArray<string | number>
  readonly engine: Engine<Kind>
}

/** Every engine, and the section `backend` even when it names none. */
export const enginesOf = (config: {
  readonly backend: typeof Backend.Type
  readonly backends: ReadonlyArray<typeof NamedBackend.Type>
}): ReadonlyArray<EngineAt> => [
  { path: ["backend"], engine: config.backend },
  ...config.backends.map((engine, index) => ({ path: ["backends", index], engine }))
]
