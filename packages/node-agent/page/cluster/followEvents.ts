/**
 * Has the page read again as soon as something happens. It also reads every few seconds, so it stays correct behind a
 * proxy that holds server-sent events back.
 *
 * A browser opens only six connections to a server. So one tab, the latest to become visible, has the stream and tells
 * the others.
 */
import { outdate, ownHeaders } from "../kit.ts"

type Message = { readonly claim: number } | "released" | "happened"

const retryMs = 3000

/** The agent sends a comment every 15 s. A stream that is silent for much longer is broken. */
const silenceMs = 40_000

/** Runs for as long as the page is open. */
export const followEvents = (): void => {
  const tabs = new BroadcastChannel(`coterie ${location.pathname}`)
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a channel has no target
  const tell = (message: Message) => tabs.postMessage(message)
  let held: { readonly claim: number; readonly stop: AbortController } | undefined

  const letGo = () => {
    held?.stop.abort()
    held = undefined
  }
  const take = () => {
    if (document.hidden || held !== undefined) return
    held = { claim: Date.now() + Math.random(), stop: new AbortController() }
    tell({ claim: held.claim })
    void keepReading(held.stop.signal, () => (outdate(), tell("happened")))
  }
  const release = () => {
    if (held !== undefined) tell("released")
    letGo()
  }

  tabs.addEventListener("message", ({ data }: MessageEvent<Message>) => {
    if (data === "happened") outdate()
    else if (data === "released") take()
    else if (held !== undefined && held.claim < data.claim) letGo()
  })
  document.addEventListener("visibilitychange", () => (document.hidden ? release() : take()))
  addEventListener("pagehide", release)
  take()
}

const keepReading = async (stop: AbortSignal, onEvent: () => void): Promise<void> => {
  while (!stop.aborted) {
    await readStream(stop, onEvent).catch(() => undefined)
    await new Promise((resolve) => setTimeout(resolve, retryMs))
  }
}

/** Not `EventSource`, which can send a token only in the address. */
const readStream = async (stop: AbortSignal, onEvent: () => void): Promise<void> => {
  const silent = new AbortController()
  let watchdog = setTimeout(() => silent.abort(), silenceMs)
  try {
    const signal = AbortSignal.any([stop, silent.signal])
    const { body, ok } = await fetch("v1/events", { headers: ownHeaders(), cache: "no-store", signal })
    if (!ok || body === null) return
    const reader = body.pipeThrough(new TextDecoderStream()).getReader()
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      clearTimeout(watchdog)
      watchdog = setTimeout(() => silent.abort(), silenceMs)
      if (chunk.value.includes("data:")) onEvent()
    }
  } finally {
    clearTimeout(watchdog)
  }
}
