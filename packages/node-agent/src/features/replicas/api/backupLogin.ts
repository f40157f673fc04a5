/** The credentials of an account in a backup travel in a header, because the audit log has the query. */
import { Effect } from "effect"
import type { HttpServerRequest } from "effect/http"

import { refuse } from "../model/errors.ts"
import { loginHeader } from "./routes.ts"

export const backupLogin = Effect.fnUntraced(function* ({ headers }: HttpServerRequest.HttpServerRequest) {
  const value = headers[loginHeader]
  if (value === undefined) return undefined
  const [, username, password] = /^([^:]+):(.*)$/s.exec(Buffer.from(value, "base64").toString()) ?? []
  if (username !== undefined && password !== undefined) return { username, password }
  return yield* refuse(`the header ${loginHeader} must be USER:PASSWORD in base64`)
})
