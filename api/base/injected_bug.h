// Bugs that tests switch on, to show that their checkers would notice them.
//
// KEELSON_INJECTED(condition) is the condition in the copies of modules that tests link (targets
// *_with_bugs). In the server it is the constant false, so the faulty branch is not compiled in.
// Use it in .cc files only: both builds must agree on every header.
#pragma once

#ifdef KEELSON_INJECT_BUGS
#define KEELSON_INJECTED(condition) (condition)
#else
#define KEELSON_INJECTED(condition) (false && (condition))
#endif
