// Stylesheets are handled by the bundler.

declare module '*.css'
