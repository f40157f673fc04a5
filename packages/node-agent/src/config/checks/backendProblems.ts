/** The rules for the keys of one engine that go together. */
import type { Schema } from "effect"

import type { Login } from "../sections/engineKeys.ts"

type Problems = ReadonlyArray<Schema.FilterIssue>

/** What is wrong with the credentials. */
export const loginProblems = (login: Login, { isUserOptional = false } = {}): Problems => {
  const { credentials_file, password, password_file, token, token_file, username } = login
  const hasPassword = (password ?? password_file) !== undefined
  const ways = [
    ["username", username !== undefined || hasPassword],
    ["token", (token ?? token_file) !== undefined],
    ["credentials_file", credentials_file !== undefined]
  ].flatMap(([way, isGiven]) => (isGiven === true ? [String(way)] : []))
  return [
    ...ways.slice(1).map((way) => ({ path: [way], issue: `cannot be combined with ${ways[0]}` })),
    ...(["password", "token"] as const).flatMap((secret) =>
      login[secret] !== undefined && login[`${secret}_file`] !== undefined
        ? [{ path: [secret], issue: `cannot be combined with ${secret}_file; keep the file` }]
        : []
    ),
    ...(hasPassword && username === undefined && !isUserOptional
      ? [{ path: ["username"], issue: "is required with a password" }]
      : []),
    ...(!hasPassword && username !== undefined
      ? [{ path: ["password_file"], issue: "is required with a user name" }]
      : [])
  ]
}
