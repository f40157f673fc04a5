/** Answer to a request, for the server to send as `application/json`. */
export interface HttpAnswer {
  readonly status: number
  readonly body: string
}
