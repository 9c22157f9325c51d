// What a wallet elsewhere keeps in its folder. The page brings its own store, and has the addresses in its settings.
import { MupibError } from '../../../../proto/errors.ts'
import { settings } from '../settings.ts'

export const servicesIn = (): Record<string, unknown> => settings.services

/** The note is for commands that open no store. */
export function noteCurrency(): void {}

/** The page renews its certificate before each action. */
export async function renewAt(): Promise<void> {}

/** The page keeps the URLs of the pages that it has bought, to link to them. */
export async function dropStoredUrls(): Promise<void> {}

/** The page names the auditor, so an old copy of a browser's store does not go back to an earlier one. */
export async function findAuditorsUsed(): Promise<void> {}

export function openLevelDatabase(): never {
  throw new MupibError('bug', 'a wallet in a browser is opened with its store')
}

/** Tabs need a store of channels, and are left out. */
export const WalletTabs = {
  open: (): Promise<never> => Promise.reject(new MupibError('bug', 'a wallet in a browser has no tabs')),
}
