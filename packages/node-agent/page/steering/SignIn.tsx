/** Asks for a token. The tab keeps it until it is closed. */
import { signal } from "@preact/signals"
import { useState } from "preact/hooks"

import { ask, failureOf, Note, readAgain, sentence, stored, token } from "../kit.ts"
import { Dialog } from "./Dialog.tsx"

const storageKey = `coterie-token ${location.pathname}`

token.value = stored("sessionStorage")?.getItem(storageKey) ?? ""

/** Uses this token from now on; "" signs out. */
export const keepToken = (text: string): void => {
  stored("sessionStorage")?.setItem(storageKey, text)
  token.value = text
  readAgain()
}

/** Whether the dialog is open. */
export const isSigningIn = signal(false)

const close = () => void (isSigningIn.value = false)

/** The dialog. It keeps a token only if the agent accepts it. */
export const SignIn = () => {
  const [typed, setTyped] = useState("")
  const [refusal, setRefusal] = useState<string>()
  const submit = async () => {
    const text = typed.trim()
    if (!/^[!-~]+$/.test(text)) return setRefusal("a token has only letters, digits and punctuation, and no spaces")
    try {
      await ask("v1/status", { headers: { "coterie-token": text } })
      keepToken(text)
      close()
    } catch (error) {
      const { message, status } = failureOf(error)
      setRefusal(status === 0 ? `Could not check the token: ${message}` : message)
    }
  }
  return (
    <Dialog title="Sign in" onClose={close} onSubmit={() => void submit()}>
      <p>
        Ask the operator of this cluster for a token. The role viewer shows the cluster, and the role operator can also
        change it.
      </p>
      {!isSecureContext && (
        <Note tone="warn">This connection is not encrypted, so others may read the token. Set api.tls.</Note>
      )}
      <label>
        Token
        <input
          type="password"
          autocomplete="off"
          required
          value={typed}
          onInput={({ currentTarget }) => setTyped(currentTarget.value)}
        />
      </label>
      <div role="alert">{refusal !== undefined && <Note tone="bad">{sentence(refusal)}</Note>}</div>
      <footer>
        <button type="button" onClick={close}>
          Cancel
        </button>
        <button class="primary">Sign in</button>
      </footer>
    </Dialog>
  )
}
