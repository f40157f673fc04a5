/** A user of the chat: says things until it hears them, and connects again whenever the socket closes. */
interface Message {
  readonly number: number
  readonly id: string
  readonly text: string
}

export class ChatGuest {
  /** Messages in the order in which they were heard. */
  readonly heard: Array<Message> = []
  readonly #unheard = new Map<string, string>()
  readonly #addresses: ReadonlyArray<string>
  readonly #room: string
  #socket: WebSocket | undefined
  #attempts = 0
  #left = false

  constructor(room: string, addresses: ReadonlyArray<string>) {
    this.#room = room
    this.#addresses = addresses
    this.#connect()
  }

  /** What it said and has not heard yet, by id. */
  get unheard(): ReadonlyArray<string> {
    return [...this.#unheard.keys()]
  }

  /** Whether all of these were heard. */
  hasHeard(ids: ReadonlyArray<string>): boolean {
    return !ids.some((id) => this.#unheard.has(id))
  }

  say(id: string, text: string): void {
    const message = JSON.stringify({ id, text })
    this.#unheard.set(id, message)
    if (this.#socket?.readyState === WebSocket.OPEN) this.#socket.send(message)
  }

  leave(): void {
    this.#left = true
    this.#socket?.close()
  }

  /** To one process after the other, as a load balancer would. */
  #connect(): void {
    const address = this.#addresses[this.#attempts++ % this.#addresses.length]
    if (this.#left) return
    const socket = new WebSocket(`${address}/${this.#room}?after=${this.heard.at(-1)?.number ?? 0}`)
    this.#socket = socket
    socket.addEventListener("open", () => {
      for (const message of this.#unheard.values()) socket.send(message)
    })
    socket.addEventListener("message", ({ data }) => {
      const message = JSON.parse(String(data)) as Message
      // What it said before the socket closed may have been kept all the same, and comes again when it is said again.
      if (message.number > (this.heard.at(-1)?.number ?? 0)) this.heard.push(message)
      this.#unheard.delete(message.id)
    })
    socket.addEventListener("close", () => {
      if (this.#socket !== socket) return
      this.#socket = undefined
      setTimeout(() => this.#connect(), 50)
    })
  }
}
