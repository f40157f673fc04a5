/** An engine that was found at an address. */
import type { Duration } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { type Kind, kindNames } from "../core/target.ts"
import type { Access } from "./readLogin.ts"

/** The node that the operator named. */
export interface Contact {
  readonly kind: Kind
  readonly isSecure: boolean
  /** The node's own name, if it greeted with it. */
  readonly name: string | undefined
  /** host:port */
  readonly address: string
  /** Without a login. */
  readonly url: string
  readonly access: Access
  /** How long one request may take. */
  readonly patience: Duration.Duration
}

/** The engine wants a login, or another one. */
export const loginRefused = ({ access, address, kind }: Contact): CliFailure => {
  const engine = `${kindNames[kind]} at ${address}`
  const hasLogin = (access.password ?? access.token ?? access.credentials_file ?? access.system) !== undefined
  const rights = kind === "rqlite" ? ", and that the user has the permissions status and ready" : ""
  return new CliFailure({
    code: exitCode.refused,
    detail: hasLogin
      ? `${engine} refuses the login; check the user name and the password${rights}`
      : `${engine} requires a login; give --username and --password-file`
  })
}
