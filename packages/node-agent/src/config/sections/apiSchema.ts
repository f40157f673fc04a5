/** The keys of `api`: where operators reach an agent, and who may. */
import { isLoopback } from "@coterie/membership/internal/hostPort"
import { Schema } from "effect"

import { roles } from "../../core/roles.ts"
import {
  FilePath,
  HostPort,
  listOf,
  optional,
  PemFile,
  required,
  section,
  Switch,
  withDefault
} from "../configValues.ts"

const HostName = Schema.String.check(
  Schema.isPattern(/^(\*\.)?[\w-]+(\.[\w-]+)*$/, {
    message: "must be a host name such as coterie.example.com or *.example.com, without scheme, port or path"
  })
)

const fields = {
  ops: withDefault(HostPort, "127.0.0.1:7480", "Address of the HTTP API: probes, state, metrics."),
  probes: optional(
    HostPort,
    "A second address that answers only `/health/live`, `/health/startup` and `/health/ready`, over plain HTTP and without a token. Open it to an orchestrator or a load balancer, and keep `ops` on loopback."
  ),
  tls: optional(
    section({
      cert: required(PemFile, "PEM file of the certificate and its intermediate certificates."),
      key: required(PemFile, "PEM file of its key.")
    }),
    "Serve HTTPS. The files are read again when they change."
  ),
  tokens_file: optional(
    FilePath,
    "File with hashes of tokens, written by `coterie token create`. Every caller then needs a token, except commands that root or the agent's own user runs on this machine. It is read again when it changes."
  ),
  grantEveryLocalUser: optional(
    Schema.Literals(roles),
    "With `tokens_file`, the role that every user and program on this machine has without a token, and so does every caller of a proxy there."
  ),
  hosts: optional(
    listOf(HostName, 64),
    "Further host names under which the API can be read without a token, such as `coterie.example.com` or `*.example.com`. IP addresses, `localhost` and the node's advertised name always work. The probes and `/metrics` respond under any name."
  ),
  allowPlaintext: withDefault(
    Switch,
    false,
    "Let `ops` listen beyond this machine without `tls` or `tokens_file`. Without tokens, anyone who reaches the port can read."
  ),
  allowRemoteChanges: withDefault(
    Switch,
    false,
    "Let anyone who reaches `ops` from another machine drain this node, transfer leadership, move slots and mark dead members as left. It cannot be combined with `tokens_file`."
  )
}
type Fields = Schema.Struct.Type<typeof fields>

const problems = (api: Fields): ReadonlyArray<Schema.FilterIssue> => [
  ...(isLoopback(api.ops.host) || api.allowPlaintext ? [] : missingGuards(api)),
  ...(api.grantEveryLocalUser !== undefined && api.tokens_file === undefined
    ? [
        {
          path: ["grantEveryLocalUser"],
          issue: "needs tokens_file; without it, every local user has the role operator"
        }
      ]
    : []),
  ...(api.allowRemoteChanges && api.tokens_file !== undefined
    ? [
        {
          path: ["allowRemoteChanges"],
          issue: "cannot be combined with tokens_file: give operators a token with the role operator"
        }
      ]
    : [])
]

const missingGuards = ({ ops, tls, tokens_file }: Fields): ReadonlyArray<Schema.FilterIssue> => {
  const missing = [...(tls === undefined ? ["api.tls"] : []), ...(tokens_file === undefined ? ["api.tokens_file"] : [])]
  return missing.length === 0
    ? []
    : [
        {
          path: ["ops"],
          issue: `${ops.host} is reachable from other machines; use 127.0.0.1, or set ${missing.join(" and ")}; api.allowPlaintext: true skips this check`
        }
      ]
}

export const Api = section(fields).check(Schema.makeFilter(problems))
