/** The keys of rqlite, etcd and NATS in `backend`. */
import { Schema } from "effect"

import { loginProblems } from "../../../config/checks/backendProblems.ts"
import {
  engineUrl,
  FilePath,
  httpOrigin,
  listOf,
  name,
  once,
  optional,
  required,
  section,
  Switch
} from "../../../config/configValues.ts"
import {
  clusteredKeys,
  localNode,
  type Login,
  tlsKeys,
  tokenKeys,
  userKeys
} from "../../../config/sections/engineKeys.ts"

/** The address of a NATS server. */
const NatsUrl = engineUrl(
  "nats://127.0.0.1:4222",
  (text) => /^(nats|tls):\/\/[^/@?#\s]+\/?$/.test(text) && URL.canParse(text)
)

/** Engines that do not list their groups. */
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

/** What is wrong with the login of a system account, which must not be empty. */
const systemProblems = (login: Login): ReadonlyArray<Schema.FilterIssue> =>
  Object.keys(login).length === 0
    ? ["needs username and password_file, token_file or credentials_file"]
    : loginProblems(login)

/** The keys of rqlite. */
export const rqliteKeys = {
  ...grouped(httpOrigin("http://127.0.0.1:4001")),
  dataFolder: optional(
    FilePath,
    "Folder whose `*/cluster-state.json` files name the groups. Read before each evaluation."
  ),
  ...userKeys,
  ...tlsKeys
}

/** The keys of etcd. */
export const etcdKeys = { ...grouped(httpOrigin("http://127.0.0.1:2379")), ...userKeys, ...tlsKeys }

/** The keys of NATS. */
export const natsKeys = {
  ...clusteredKeys(NatsUrl),
  consumers: optional(Switch, "Whether replicated consumers are groups too. Default: true."),
  ...userKeys,
  ...tokenKeys,
  system: optional(
    section({ ...userKeys, ...tokenKeys }).check(Schema.makeFilter(systemProblems)),
    "Login of the system account, with the keys from `username` to `credentials_file`. Adds terms and the group `meta`."
  ),
  ...tlsKeys
}
