#include "api/base/passwords.h"

#include <algorithm>
#include <cctype>
#include <vector>

namespace keelson::base {

namespace {

size_t skip_whitespace(std::string_view text, size_t at) {
  return std::min(text.find_first_not_of(" \t\n\v\f\r", at), text.size());
}

// A parameter that is missing here is merely masked along with the password before it.
bool starts_with_parameter(std::string_view text) {
  constexpr std::string_view kNames[] = {"host=",
                                         "hostaddr=",
                                         "port=",
                                         "dbname=",
                                         "user=",
                                         "sslmode=",
                                         "sslrootcert=",
                                         "sslcert=",
                                         "sslkey=",
                                         "options=",
                                         "application_name=",
                                         "connect_timeout="};
  return std::ranges::any_of(kNames, [&](std::string_view name) { return text.starts_with(name); });
}

size_t password_end(std::string_view text, size_t at, char separator) {
  const std::string_view value = text.substr(at);
  if (value.substr(0, value.find_first_of(" :;,")) == kPasswordMask)
    return at + kPasswordMask.size();
  bool in_quotes = false;
  for (; at < text.size(); at += text[at] == '\\' ? 2 : 1) {
    if (text[at] == '\'') in_quotes = !in_quotes;
    if (!in_quotes && text[at] == separator && starts_with_parameter(text.substr(at + 1)))
      return at;
  }
  return text.size();
}

void mark_named_passwords(std::string_view text, std::vector<bool>& secret) {
  constexpr std::string_view kName = "password";
  std::string folded(text);
  for (char& c : folded) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  for (size_t at = 0; (at = folded.find(kName, at)) != std::string::npos;) {
    const size_t name = at;
    at = skip_whitespace(text, at + kName.size());
    if (at == text.size() || text[at] != '=') continue;
    const size_t before = folded.find_last_not_of("abcdefghijklmnopqrstuvwxyz_", name);
    const bool in_query =
        before != std::string::npos && (text[before] == '?' || text[before] == '&');
    at = skip_whitespace(text, at + 1);
    for (const size_t end = password_end(text, at, in_query ? '&' : ' '); at < end; ++at)
      secret[at] = true;
  }
}

// Masks named passwords, and from after `colon` to the last @. Both rules see the original text,
// because either could hide what the other looks for.
std::string mask_from(std::string_view text, size_t colon) {
  std::vector<bool> secret(text.size());
  mark_named_passwords(text, secret);
  const size_t end = text.rfind('@');
  if (colon != std::string_view::npos && end != std::string_view::npos) {
    for (size_t at = colon + 1; at < end; ++at) secret[at] = true;
  }
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    if (!secret[i]) {
      out.push_back(text[i]);
    } else if (i == 0 || !secret[i - 1]) {
      out.append(kPasswordMask);
    }
  }
  return out;
}

}  // namespace

std::string mask_passwords(std::string_view text) {
  size_t colon = text.find(':', text.find("//"));
  // A message about a masked URL may have an @ of its own, as MySQL's have.
  while (colon != std::string_view::npos && text.substr(colon + 1).starts_with("***@"))
    colon = text.find(':', text.find("//", colon));
  return mask_from(text, colon);
}

std::string mask_url(std::string_view text) {
  const size_t colon = text.find(':');
  const bool of_scheme = colon != std::string_view::npos && colon + 1 == text.find("//");
  return mask_from(text, of_scheme ? text.find(':', colon + 1) : colon);
}

std::string mask_flag_name(std::string_view name) {
  const size_t end = name.find_first_of(" :");
  if (end == std::string_view::npos) return std::string(name);
  return std::string(name.substr(0, end + 1)).append(kPasswordMask);
}

bool is_rest_of_password(std::string_view database, bool url_has_user) {
  const size_t at = database.find('@');
  return at != std::string_view::npos &&
         (!url_has_user || database.find_first_of(":/.(", at) != std::string_view::npos);
}

}  // namespace keelson::base
