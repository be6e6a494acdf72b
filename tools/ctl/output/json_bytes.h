// Bytes in JSON: as a string where they are UTF-8, else as base64 under NAME_base64.
#pragma once

#include <string>
#include <string_view>

#include "ringfort/status.h"
#include "tools/cli/json_text.h"

namespace ringfort::ctl {

using cli::Json;
using cli::JsonText;

/// A line of a user. kInvalidArgument, without any of its bytes; also where the object has a field
/// twice: which of the two is meant?
Result<Json> ParseJson(std::string_view line);

void PutBytes(Json* object, const std::string& name, std::string_view bytes);
/// What PutBytes put there. kNotFound when neither name is there; else kInvalidArgument with the
/// reason.
Result<std::string> GetBytes(const Json& object, const std::string& name);

}  // namespace ringfort::ctl
