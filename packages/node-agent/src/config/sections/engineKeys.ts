/** Keys that several kinds of engine share. */
import { Schema } from "effect"

import {
  FilePath,
  listOf,
  matching,
  optional,
  PemFile,
  required,
  Secret,
  section,
  Switch,
  withDefault
} from "../configValues.ts"

/** The keys for a user name and a password. */
export const userKeys = {
  username: optional(
    matching(/^[^:\s]{1,256}$/, "1 to 256 characters without spaces and colons"),
    "User name for the engine."
  ),
  password: optional(Secret, "Password for the engine. Prefer `password_file`."),
  password_file: optional(FilePath, "File that holds the password.")
}

/** The keys for a token or a credentials file, instead of a user. */
export const tokenKeys = {
  token: optional(Secret, "Token instead of a user. Prefer `token_file`."),
  token_file: optional(FilePath, "File that holds the token."),
  credentials_file: optional(PemFile, "File with a JWT and its key (`.creds`) instead of a user.")
}

/** The credentials for an engine: a user, or with NATS a token or a credentials file. */
export type Login = Schema.Struct.Type<typeof userKeys & typeof tokenKeys>

export const tlsKeys = {
  tls: optional(
    section({
      ca: optional(PemFile, "PEM file of the CAs that may sign the engine's certificate."),
      cert: optional(PemFile, "PEM file of this client's certificate."),
      key: optional(PemFile, "PEM file of this client's key."),
      verify: withDefault(Switch, true, "Refuse a certificate that does not verify. Default: true.")
    }).check(
      Schema.makeFilter(({ cert, key }) =>
        (cert === undefined) === (key === undefined) ? undefined : "needs cert and key together"
      )
    ),
    "TLS to the engine. Needed only for private CAs and client certificates."
  )
}

/** The keys for a user's credentials and for TLS. A reload may change them. */
export const loginKeyNames: ReadonlyArray<string> = Object.keys({ ...userKeys, ...tlsKeys })

/** Describes `url`. */
export const localNode = "Address of the local engine node. With rqlite and etcd its group is called `default`."

/** Engines whose servers list each other. */
export const clusteredKeys = (url: Schema.String) => ({
  url: required(url, localNode),
  servers: optional(
    listOf(url, 1000),
    "Further servers of the cluster, in case the local server does not list them or is down."
  )
})
