/** Makes a stream in a NATS cluster, in the protocol itself. */
import { connect } from "node:net"

import { pollUntil } from "@coterie/tools-engines"

/** Asks for a stream of three replicas until it is there: a new cluster refuses for a moment. */
export const createStream = (url: string, name: string) => {
  const body = JSON.stringify({ name, subjects: [name], num_replicas: 3 })
  return pollUntil(
    async () => {
      const answer = await request(url, `$JS.API.STREAM.CREATE.${name}`, body)
      // If an earlier request has created the stream, the answer lacks `did_create`.
      return answer.includes('"created"') ? undefined : answer
    },
    { timeoutMillis: 20_000 }
  )
}

/** One request in the protocol of NATS, and what came back within a while. */
const request = (url: string, subject: string, body: string) =>
  new Promise<string>((resolve, reject) => {
    const { hostname, port } = new URL(url)
    let text = ""
    const socket = connect(Number(port), hostname, () =>
      socket.write(`CONNECT {"verbose":false}\r\nSUB inbox 1\r\nPUB ${subject} inbox ${body.length}\r\n${body}\r\n`)
    )
    socket.setTimeout(5000, () => socket.destroy())
    socket.on("data", (chunk) => {
      text += chunk.toString()
      if (/\r\nMSG inbox[^\r]*\r\n[^\r]*\r\n/.test(text)) socket.end()
    })
    socket.on("error", reject)
    socket.on("close", () => resolve(text))
  })
