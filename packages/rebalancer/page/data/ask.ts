/** Requests to the API that served this page. */
import { signal } from "@preact/signals"

import { noteServerDate } from "./clock.ts"

/** A request failed. `status` is 0 if the API itself gave no answer, so that a change may or may not have happened. */
export class Failure extends Error {
  readonly status: number

  constructor(status: number, detail: string) {
    super(detail)
    this.status = status
  }
}

/** The user's token for the API, or "". It never goes into an address. */
export const token = signal("")

/** The headers of the latest answer. */
export const lastHeaders = signal(new Headers())

/** `Authorization` is left to a proxy that has a login of its own. Pages of other origins cannot send these headers. */
export const ownHeaders = (): Record<string, string> => ({
  "coterie-page": location.origin,
  ...(token.peek() === "" ? {} : { "coterie-token": token.peek() })
})

/** What a request sends besides its path. */
export interface Question {
  readonly method?: "GET" | "POST" | "DELETE"
  readonly body?: object
  readonly headers?: Readonly<Record<string, string>>
  readonly timeoutMs?: number
}

/** The text of a successful answer. `path` is relative, such as `v1/status`. Rejects with `Failure`. */
export const askForText = async (path: string, question: Question = {}): Promise<string> => {
  const { body, headers, method = "GET", timeoutMs = 15_000 } = question
  const { response, text } = await fetch(path, {
    method,
    headers: { ...ownHeaders(), ...headers, ...(body && { "content-type": "application/json" }) },
    body: body === undefined ? null : JSON.stringify(body),
    cache: "no-store",
    redirect: "manual",
    signal: AbortSignal.timeout(timeoutMs)
  })
    .then(async (response) => ({ response, text: await response.text() }))
    .catch((error: unknown) => {
      const isLate = error instanceof Error && error.name === "TimeoutError"
      throw new Failure(0, isLate ? `no answer within ${timeoutMs / 1000} s` : "the connection failed")
    })
  if (response.headers.get("content-type")?.includes(response.ok ? "json" : "problem+json") !== true)
    throw new Failure(0, describeStranger(response))
  noteServerDate(response.headers.get("date"))
  if (!response.ok) throw new Failure(response.status, detailOf(text) ?? `status ${response.status}`)
  lastHeaders.value = response.headers
  return text
}

/** The answer as JSON. Rejects with `Failure`. */
export const ask = async <Answer>(path: string, question?: Question): Promise<Answer> =>
  parse<Answer>(await askForText(path, question))

/** Reads JSON. Its type is that of the API's contract, which the server checks. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- the caller names the type
export const parse = <Answer>(text: string): Answer => {
  try {
    // oxlint-disable-next-line typescript/no-unsafe-return -- see above
    return JSON.parse(text, text.includes(":null") ? withoutNullFields : undefined)
  } catch {
    throw new Failure(0, "the response was not valid JSON")
  }
}

/** The server writes a field whose value is `undefined` as `null`. */
function withoutNullFields(this: unknown, _key: string, value: unknown): unknown {
  return value === null && !Array.isArray(this) ? undefined : value
}

const describeStranger = ({ status }: Response): string =>
  status >= 500
    ? `a proxy answered with status ${status}`
    : "a proxy answered instead. Your session there may have expired, so reload the page"

const detailOf = (text: string) => parse<{ readonly detail?: string } | null>(text)?.detail

/** Whatever was thrown, as a `Failure`. */
export const failureOf = (error: unknown): Failure => (error instanceof Failure ? error : new Failure(0, String(error)))
