/**
 * Interprets rqlite's HTTP responses. The status code is not enough: a failed transfer is plain text with status 500,
 * or JSON with status 200.
 *
 * Based on the source of rqlite 8.36 to 10.11.2, and tested on 8.43.4 and 10.2.7.
 */

/** An HTTP answer. */
export interface RqliteAnswer {
  readonly status: number
  readonly body: string
  /** The `Location` header of a redirect. */
  readonly location?: string | undefined
}

/** Why an answer is no success. */
export type RqliteFailure =
  | { readonly _tag: "Unauthorized"; readonly detail: string }
  | { readonly _tag: "Unsupported"; readonly detail: string }
  | { readonly _tag: "Unavailable"; readonly detail: string }
  | { readonly _tag: "ProtocolViolation"; readonly detail: string }

/** Why a transfer did not, or may not, have happened. */
export type RqliteTransferFailure =
  | RqliteFailure
  | { readonly _tag: "NotLeader" }
  | { readonly _tag: "UnknownTarget" }
  | { readonly _tag: "AlreadyLeader" }
  | { readonly _tag: "TransferInProgress" }
  /** The target did not take over within the election timeout. */
  | { readonly _tag: "TransferTimeout" }

/** The failure that the answer to a GET stands for; undefined when it is a success, whose body is still to be decoded. */
export const readFailure = (path: string, answer: RqliteAnswer): RqliteFailure | undefined => {
  const { status } = answer
  if (status === 200) return undefined
  const detail = `GET ${path} answered ${describe(answer)}`
  if (status === 401 || status === 403) return { _tag: "Unauthorized", detail }
  if (status === 500 || status === 503) return { _tag: "Unavailable", detail }
  return { _tag: "ProtocolViolation", detail }
}

/**
 * The failure that the answer to `POST /leader?wait` stands for; undefined when rqlite says that the transfer ended
 * well.
 */
export const transferFailure = (answer: RqliteAnswer): RqliteTransferFailure | undefined => {
  const { body, status } = answer
  const detail = `POST /leader answered ${describe(answer)}`
  if (/leadership transfer in progress/.test(body)) return { _tag: "TransferInProgress" }
  if (/leader not found/.test(body)) return { _tag: "Unavailable", detail }
  if (status === 200) return body.trim() === "" ? undefined : { _tag: "ProtocolViolation", detail }
  if (status >= 300 && status < 400) return { _tag: "NotLeader" }
  if (status === 401 || status === 403) return { _tag: "Unauthorized", detail }
  // Before 10.6.5, this came with status 500.
  if (/node not found in cluster/.test(body)) return { _tag: "UnknownTarget" }
  if (status === 404 || status === 405) {
    return { _tag: "Unsupported", detail: `${detail}; transfers to a named node need rqlite 8.41 or newer` }
  }
  if (status === 503) return { _tag: "Unavailable", detail }
  const known = status === 500 ? transferMessages.find(([pattern]) => pattern.test(body)) : undefined
  return known === undefined ? { _tag: "ProtocolViolation", detail } : { _tag: known[1] }
}

const transferMessages: ReadonlyArray<readonly [RegExp, "AlreadyLeader" | "TransferTimeout" | "NotLeader"]> = [
  [/cannot step ?down to the current leader|cannot transfer leadership to itself/i, "AlreadyLeader"],
  [/leadership transfer timeout/, "TransferTimeout"],
  [/not (the )?leader/, "NotLeader"]
]

/** Whether a failure leaves open what happened to leadership, so that only reading who leads can tell. */
export const isUncertain = ({ _tag }: RqliteTransferFailure): boolean =>
  _tag === "TransferTimeout" || _tag === "ProtocolViolation"

/**
 * Whether a version such as `v8.43.4` obeys the target of a transfer: 8.41 and newer. 8.40 ignores it and picks any
 * voter. A version that cannot be read counts as new.
 */
export const obeysTarget = (version: string | undefined): boolean => {
  const [, major, minor] = /^v?(\d+)\.(\d+)/.exec(version ?? "") ?? []
  return major === undefined || Number(major) > 8 || (Number(major) === 8 && Number(minor) >= 41)
}

/**
 * Whether `time` of `GET /nodes` is a round trip in this version: from 10.2.7 on; before, it was taken before the call.
 * Unreadable counts as old.
 */
export const timesNodes = (version: string | undefined): boolean => isAtLeast(version, [10, 2, 7]) === true

/**
 * Whether `http.auth` of `GET /status` is right. Before 10.0.6, it said "enabled" without `-auth` too. A build from the
 * sources shows only its major version.
 */
export const showsAuth = (version: string | undefined): boolean =>
  isAtLeast(version, [10, 0, 6]) ?? Number(/^v?(\d+)/.exec(version ?? "")?.[1]) >= 10

/** Undefined if the version cannot be read. */
const isAtLeast = (version: string | undefined, least: ReadonlyArray<number>): boolean | undefined => {
  const parts = /^v?(\d+)\.(\d+)\.(\d+)/.exec(version ?? "")?.slice(1)
  return parts && (least.map((part, index) => Number(parts[index]) - part).find((gap) => gap !== 0) ?? 0) >= 0
}

/** Status and the beginning of the body in one line, without control characters. */
const describe = ({ body, location, status }: RqliteAnswer): string => {
  const text = body
    .slice(0, 400)
    .replaceAll(/[\p{Cc}\s]+/gu, " ")
    .trim()
  const shown = text.length > 160 ? `${text.slice(0, 160)}…` : text
  return [String(status), location === undefined ? "" : `to ${location.slice(0, 160)}`, shown]
    .filter((part) => part !== "")
    .join(" ")
}
