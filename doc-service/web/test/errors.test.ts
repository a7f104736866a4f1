// The messages for errors from the service.

import './globals'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { reasonToClose, reasonToWait } from '../src/document/close-reasons'
import { errorMessage } from '../src/messages/errors'

test('errors with the same status have their own messages', () => {
  const message = (code: string) => errorMessage({ code, detail: 'anything' })
  assert.equal(message('no_document'), 'This document doesn’t exist.')
  assert.equal(message('no_image'), 'This image or attachment is no longer available.')
  assert.equal(message('computing'), 'Formulas are still being calculated. Try again in a moment.')
  assert.equal(message('cluster_unavailable'), 'Server storage is temporarily unavailable. Try again in a moment.')
})

test('a message includes the parameters of its code', () => {
  assert.equal(errorMessage({ code: 'email_taken', name: 'Ana', detail: '' }), 'Ana already uses this email address.')
  assert.equal(
    errorMessage({ code: 'file_too_large', limit: 10 << 20, detail: '' }),
    'This file is too large. The limit is 10 MB.',
  )
})

test('a code from a newer service shows its detail', () => {
  assert.equal(errorMessage({ code: 'on_hold', detail: 'it is on hold' }), 'The server rejected the request: it is on hold.')
})

test('a close frame is explained by its code, not by its wording', () => {
  assert.match(reasonToWait('at_capacity: anything'), /^Too many documents or connections/)
  assert.equal(reasonToWait('cluster_unavailable: too many redirects'), '')
  assert.equal(reasonToClose(4401, 'link_revoked: anything', false), 'This link was revoked. Ask for a new one.')
  assert.match(reasonToClose(4403, 'read_only: anything', true), /view-only access.*weren’t saved/)
  assert.equal(reasonToClose(4400, '', false), 'The server rejected the request: 4400.')
})
