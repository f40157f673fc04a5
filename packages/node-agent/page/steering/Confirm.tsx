/**
 * Every change goes through this dialog: it shows what will happen and the command that does the same, and then does
 * exactly that.
 */
import { shellLine } from "@coterie/election/rules"
import { signal } from "@preact/signals"
import type { ComponentChildren } from "preact"
import { useEffect, useRef, useState } from "preact/hooks"

import { clusterHeader, readOnlyHeader, reasonHeader } from "../../src/api/guard/callerHeaders.ts"
import { useStatus } from "../cluster/readings.ts"
import {
  ask,
  type Failure,
  failureOf,
  lastHeaders,
  Note,
  type Question,
  readAgain,
  sentence,
  type Tone
} from "../kit.ts"
import { Dialog } from "./Dialog.tsx"
import { isSigningIn } from "./SignIn.tsx"

/** How a change ended. */
export interface Outcome {
  readonly tone: Tone
  readonly text: string
}

/** Sends a request that changes something, with the operator's reason. */
export type Send = <Answer>(method: "POST" | "DELETE", path: string, body?: object) => Promise<Answer>

/** A change, fixed when it is shown: later updates of the page do not alter it. */
export interface Preview {
  readonly effects: ComponentChildren
  /** The arguments of `coterie`. */
  readonly command: ReadonlyArray<string>
  /** Why it cannot be done now. */
  readonly obstacle?: string | undefined
  /** The label of a box that the operator must tick first, because the change does harm. */
  readonly consent?: string | undefined
  readonly carryOut: (send: Send) => Promise<Outcome>
}

/** What a button proposes. */
export interface Change {
  readonly title: string
  /** The label of the button that confirms. */
  readonly verb: string
  /** One choice that the operator makes first. The first value is the default. */
  readonly choice?: { readonly label: string; readonly values: ReadonlyArray<string> }
  readonly preview: (chosen: string) => Preview | Promise<Preview>
}

/** The change whose dialog is open. */
export const proposed = signal<Change | undefined>(undefined)

/** How the latest change ended. */
export const latestOutcome = signal<Outcome | undefined>(undefined)

/** Why this user may not change anything, or undefined. */
export const whyReadOnly = (): string | undefined => {
  const reason = lastHeaders.value.get(readOnlyHeader)
  return reason === null ? undefined : decodeURIComponent(reason)
}

interface ProposeProps {
  readonly change: Change
  /** Its full name, where the label alone does not say what it acts on. */
  readonly name?: string
  readonly isPrimary?: boolean
  readonly children: string
}

/** A button that opens the dialog. */
export const Propose = ({ change, children, isPrimary = false, name }: ProposeProps) => (
  <button class={isPrimary ? "primary" : undefined} aria-label={name} onClick={() => (proposed.value = change)}>
    {children}
  </button>
)

const close = () => void (proposed.value = undefined)

/** The second click of a double click must not confirm a dialog that the first one opened. */
const readingTimeMs = 400

const usePreview = (change: Change, chosen: string, attempt: number) => {
  const [state, setState] = useState<{ preview?: Preview; failure?: Failure; isRead?: boolean }>({})
  useEffect(() => {
    let isCurrent = true
    const show = (next: typeof state) => isCurrent && setState(next)
    const load = async () => {
      const preview = await change.preview(chosen)
      show({ preview })
      setTimeout(() => show({ preview, isRead: true }), readingTimeMs)
    }
    setState({})
    load().catch((error: unknown) => show({ failure: failureOf(error) }))
    return () => void (isCurrent = false)
  }, [change, chosen, attempt])
  return state
}

const sendWith =
  (cluster: string, reason: string): Send =>
  (method, path, body) => {
    const headers = {
      [clusterHeader]: encodeURIComponent(cluster),
      [reasonHeader]: encodeURIComponent(reason.toWellFormed())
    }
    const question: Question = { method, headers, timeoutMs: 45_000, ...(body && { body }) }
    return ask(path, question)
  }

const describeFailure = ({ message, status }: Failure): string =>
  status === 0 ? `The change may or may not have happened: ${sentence(message)}` : sentence(message)

const describeNoPreview = ({ message }: Failure): string =>
  `Could not check what this would do: ${sentence(message)} Nothing was changed.`

/** Carries a preview out once, however often it is asked to. */
const useSending = (change: Change) => {
  // The agent refuses the change if this address has led to another cluster since the dialog opened.
  const [cluster] = useState(useStatus().data?.cluster ?? "")
  const [sent, setSent] = useState<"waiting" | Failure>()
  const isSending = useRef(false)
  const send = async (preview: Preview, reason: string) => {
    if (isSending.current) return
    isSending.current = true
    setSent("waiting")
    try {
      latestOutcome.value = await preview.carryOut(sendWith(cluster, reason))
      if (proposed.peek() === change) close()
    } catch (error) {
      setSent(failureOf(error))
      if (proposed.peek() !== change) latestOutcome.value = { tone: "bad", text: describeFailure(failureOf(error)) }
      isSending.current = false
    }
    readAgain()
  }
  return { cluster, sent, send, forget: () => setSent(undefined) }
}

/** The dialog of one change. */
export const Confirm = ({ change }: { readonly change: Change }) => {
  const [chosen, choose] = useState(change.choice?.values[0] ?? "")
  const [reason, setReason] = useState("")
  const [attempt, setAttempt] = useState(0)
  const { cluster, forget, send, sent } = useSending(change)
  const { failure, isRead = false, preview } = usePreview(change, chosen, attempt)
  const readOnly = whyReadOnly()
  const [consented, consent] = useState<Preview>()
  const isAllowed = preview?.obstacle === undefined && (preview?.consent === undefined || consented === preview)
  const isReady = isRead && isAllowed && readOnly === undefined && sent === undefined
  const error = typeof sent === "object" ? describeFailure(sent) : failure && describeNoPreview(failure)

  return (
    <Dialog
      title={change.title}
      onClose={close}
      onSubmit={() => isReady && preview !== undefined && void send(preview, reason.trim())}
      isBusy={sent === "waiting"}
    >
      <p class="why">In cluster {cluster}</p>
      <Choice choice={change.choice} chosen={chosen} choose={choose} />
      {failure === undefined && <Effects preview={preview} />}
      {preview?.consent !== undefined && <Consent preview={preview} consented={consented} consent={consent} />}
      <label>
        Reason, for the audit log (optional)
        <input maxLength={256} value={reason} onInput={({ currentTarget }) => setReason(currentTarget.value)} />
      </label>
      {preview !== undefined && <Command words={preview.command} reason={reason.trim()} />}
      <Obstacles readOnly={readOnly} error={error} />
      <footer>
        <Remedies mayRetry={error !== undefined} retry={() => (forget(), setAttempt(attempt + 1))} />
        <button type="button" onClick={close}>
          {sent === undefined ? "Cancel" : "Close"}
        </button>
        <button class="primary" aria-disabled={!isReady}>
          {sent === "waiting" ? "Working…" : change.verb}
        </button>
      </footer>
    </Dialog>
  )
}

interface ChoiceProps {
  readonly choice: Change["choice"]
  readonly chosen: string
  readonly choose: (value: string) => void
}

const Choice = ({ choice, choose, chosen }: ChoiceProps) =>
  choice === undefined ? null : (
    <label>
      {choice.label}
      <select value={chosen} onChange={({ currentTarget }) => choose(currentTarget.value)}>
        {choice.values.map((value) => (
          <option key={value}>{value}</option>
        ))}
      </select>
    </label>
  )

interface ConsentProps {
  readonly preview: Preview
  /** A consent holds only for the preview that it was given to. */
  readonly consented: Preview | undefined
  readonly consent: (preview: Preview | undefined) => void
}

const Consent = ({ consent, consented, preview }: ConsentProps) => (
  <label class="consent">
    <input
      type="checkbox"
      checked={consented === preview}
      onChange={({ currentTarget }) => consent(currentTarget.checked ? preview : undefined)}
    />
    {preview.consent}
  </label>
)

const Effects = ({ preview }: { readonly preview: Preview | undefined }) => (
  <div class="body">
    {preview?.effects ?? <p class="why">Asking the agent what would happen…</p>}
    {preview?.obstacle !== undefined && <Note tone="bad">{sentence(preview.obstacle)}</Note>}
  </div>
)

const endpoint = new URL(".", location.href).href.replace(/\/$/, "")
const endpointFlag = /^http:\/\/(127\.0\.0\.1|localhost):7480$/.test(endpoint) ? [] : ["--endpoint", endpoint]

const Command = ({ reason, words }: { readonly words: ReadonlyArray<string>; readonly reason: string }) => (
  <div>
    <h3>The same on the command line</h3>
    <pre>{shellLine(["coterie", ...words, ...(reason === "" ? [] : ["--reason", reason]), ...endpointFlag])}</pre>
  </div>
)

const Remedies = ({ mayRetry, retry }: { readonly mayRetry: boolean; readonly retry: () => void }) => (
  <>
    {whyReadOnly() !== undefined && (
      <button type="button" onClick={() => (isSigningIn.value = true)}>
        Sign in
      </button>
    )}
    {mayRetry && (
      <button type="button" onClick={retry}>
        Check again
      </button>
    )}
  </>
)

const Obstacles = ({ error, readOnly }: Record<"error" | "readOnly", string | undefined>) => (
  <div role="alert">
    {readOnly !== undefined && <Note tone="info">Read-only: {sentence(readOnly)}</Note>}
    {error !== undefined && <Note tone="bad">{error}</Note>}
  </div>
)

/** Says how the latest change ended. Good news goes away by itself. */
export const Toast = () => {
  const outcome = latestOutcome.value
  const dismiss = () => void (latestOutcome.value = undefined)
  useEffect(() => {
    const timer = outcome?.tone === "good" ? setTimeout(dismiss, 8000) : undefined
    return () => clearTimeout(timer)
  }, [outcome])
  return (
    <div role="status">
      {outcome !== undefined && (
        <div class="toast">
          <Note tone={outcome.tone}>{outcome.text}</Note>
          <button class="quiet" onClick={dismiss}>
            Dismiss
          </button>
        </div>
      )}
    </div>
  )
}
