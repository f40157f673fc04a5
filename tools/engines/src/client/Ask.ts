/** HTTP requests that must succeed. */
import { httpAnswer, type HttpQuestion } from "../httpAnswer.ts"

/** Sends JSON if there is a body, and parses the response. */
export type Ask = <Reply>(url: string, body?: unknown, method?: HttpQuestion["method"]) => Promise<Reply>

/** Returns the body of the response. Rejects unless it is a success, so also after a redirection. */
export const askText = async (url: string, question: HttpQuestion = {}): Promise<string> => {
  const { body, status } = await httpAnswer(url, question).catch((error: Error) => {
    throw error.name === "AbortError" ? new Error(`${url}: no response in time`) : error
  })
  if (status >= 300) throw new Error(`${url} answered ${status} ${body.slice(0, 1000)}`)
  return body
}

/** Sends every request with these credentials, connections and timeout. */
export const askWith =
  (question: Omit<HttpQuestion, "body" | "method"> = {}): Ask =>
  async <Reply>(url: string, body?: unknown, method: HttpQuestion["method"] = body === undefined ? "GET" : "POST") => {
    const text = await askText(url, { ...question, method, ...(body !== undefined && { body: JSON.stringify(body) }) })
    return JSON.parse(text || "{}") as Reply
  }
