/** The keys of NATS in `backend`. */
import { Schema } from "effect"

import { loginProblems } from "../../config/checks/backendProblems.ts"
import { engineUrl, optional, section, Switch } from "../../config/configValues.ts"
import { clusteredKeys, type Login, tlsKeys, tokenKeys, userKeys } from "../../config/sections/engineKeys.ts"

/** The address of a NATS server. */
const NatsUrl = engineUrl(
  "nats://127.0.0.1:4222",
  (text) => /^(nats|tls):\/\/[^/@?#\s]+\/?$/.test(text) && URL.canParse(text)
)

/** What is wrong with the credentials of a system account, which must not be empty. */
const systemProblems = (login: Login): ReadonlyArray<Schema.FilterIssue> =>
  Object.keys(login).length === 0
    ? ["needs username and password_file, token_file or credentials_file"]
    : loginProblems(login)

export const natsKeys = {
  ...clusteredKeys(NatsUrl),
  consumers: optional(Switch, "Whether replicated consumers are groups too. Default: true."),
  ...userKeys,
  ...tokenKeys,
  system: optional(
    section({ ...userKeys, ...tokenKeys }).check(Schema.makeFilter(systemProblems)),
    "Credentials of the system account, with the keys from `username` to `credentials_file`. Adds terms and the group `meta`."
  ),
  ...tlsKeys
}

export type NatsConfig = Schema.Struct.Type<typeof natsKeys>
