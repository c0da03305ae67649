// Chooses how a job type is converted for a table: by its bound columns or by a payload codec.
// Throughout, `codec` is nullptr if the user passed none.
#pragma once

#include <rowq/any_table.hpp>
#include <rowq/codec.hpp>
#include <rowq/detail/access.hpp>
#include <rowq/detail/columns.hpp>
#include <rowq/job_type.hpp>

#include <any>
#include <functional>
#include <type_traits>
#include <utility>
#include <vector>

namespace rowq::detail {

// Returns a job's payload, or the values of its bound columns.
template <class T>
using Encoder = std::function<std::vector<Value>(const T&)>;

// The type that a codec converts. For std::optional<T> it is T, and std::nullopt stands for NULL.
template <class T>
struct PayloadOf : std::type_identity<T> {};
template <class T>
struct PayloadOf<std::optional<T>> : std::type_identity<T> {};
template <class T>
using DefaultCodecOf = DefaultCodec<typename PayloadOf<T>::type>;

template <class T, class C>
concept HasCodec =
    !std::is_null_pointer_v<C> || !std::is_base_of_v<MissingCodec, DefaultCodecOf<T>>;

// With an AnyTable, a type without a codec may be a row, so the check has to wait until run time. A type that
// declares a kind is taken for a payload.
template <class T, class C>
void require_codec() {
    if constexpr (std::is_null_pointer_v<C> && DeclaredJob<typename PayloadOf<T>::type>)
        static_cast<void>(DefaultCodecOf<T>());
}

inline constexpr const char* missing_codec =
    "the table is in payload mode, but the job type has no codec: give <rowq/json.hpp> a JSON "
    "conversion such as NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE, specialise rowq::DefaultCodec, or pass a codec";

template <class TableType>
[[nodiscard]] bool is_row_mode(const TableType&) noexcept {
    return TableType::row_mode;
}
[[nodiscard]] inline bool is_row_mode(const AnyTable& table) noexcept { return table.row_mode(); }

template <class T>
[[nodiscard]] const RowMapper<T>& row_mapper(const AnyTable& table) {
    if (const auto* mapper = std::any_cast<RowMapper<T>>(&Access::row_mapper(table)))
        return *mapper;
    throw_invalid_table(
        table.name(), "",
        "the table is in row mode, but the handler or publisher uses another job type: use the "
        "row type given to rowq::table<Row>()");
}

// Decodes the payload, or moves it out of `content` if it needs no conversion.
template <class T, class C>
[[nodiscard]] T decode_payload(const C& codec, Content& content) {
    if (content.not_fetched)
        throw Undecodable("the custom fetch query returned no row for this job");
    if constexpr (IsOptional<T>::value) {
        if (std::holds_alternative<Null>(content.payload)) return std::nullopt;
    }
    using Payload = typename PayloadOf<T>::type;
    constexpr bool is_raw = std::is_same_v<Payload, std::string> || std::is_same_v<Payload, Bytes>;
    if constexpr (is_raw && std::is_same_v<C, DefaultCodec<Payload>>) {
        if (auto* same = std::get_if<Payload>(&content.payload)) return std::move(*same);
    }
    return decoded([&]() -> T { return codec.decode(payload_bytes(content.payload)); });
}

template <class T, class C>
[[nodiscard]] auto payload_decoder([[maybe_unused]] C codec) {
    if constexpr (std::is_null_pointer_v<C>)
        return payload_decoder<T>(DefaultCodecOf<T>{});
    else
        return [codec = std::move(codec)](Content& content) {
            return decode_payload<T>(codec, content);
        };
}

template <class T, class C>
[[nodiscard]] Encoder<T> payload_encoder([[maybe_unused]] C codec) {
    if constexpr (IsOptional<T>::value) {
        return [encode = payload_encoder<typename T::value_type>(std::move(codec))](const T& job) {
            return job ? encode(*job) : single_value(Null{});
        };
    } else if constexpr (std::is_null_pointer_v<C>) {
        return [](const T& job) { return single_value(DefaultCodec<T>{}.encode(job)); };
    } else {
        return [codec = std::move(codec)](const T& job) { return single_value(codec.encode(job)); };
    }
}

// Returns a function that converts a claimed job's Content to T, or throws Undecodable.
template <class T, class TableType, class C>
[[nodiscard]] auto make_decoder(const TableType& table, [[maybe_unused]] C codec) {
    if constexpr (TableType::row_mode)
        return [members = Access::members(table)](Content& content) {
            return read_row<T>(members, content.row);
        };
    else
        return payload_decoder<T>(std::move(codec));
}

template <class T, class C>
[[nodiscard]] std::function<T(Content&)> make_decoder(
    const AnyTable& table, [[maybe_unused]] C codec) {
    require_codec<T, C>();
    if (table.row_mode())
        return [read = row_mapper<T>(table).read](Content& content) { return read(content.row); };
    if constexpr (HasCodec<T, C>) return payload_decoder<T>(std::move(codec));
    throw_invalid_table(table.name(), "", missing_codec);
}

template <class T, class TableType, class C>
[[nodiscard]] Encoder<T> make_encoder(const TableType& table, [[maybe_unused]] C codec) {
    if constexpr (!TableType::row_mode) {
        return payload_encoder<T>(std::move(codec));
    } else if constexpr (std::is_same_v<T, typename TableType::row_type>) {
        return [members = Access::members(table)](const T& row) { return write_row(members, row); };
    } else {
        static_assert(sizeof(T) == 0, "a publisher for a row-mode table must use its row type");
        return {};
    }
}

template <class T, class C>
[[nodiscard]] Encoder<T> make_encoder(const AnyTable& table, [[maybe_unused]] C codec) {
    require_codec<T, C>();
    if (table.row_mode()) return row_mapper<T>(table).write;
    if constexpr (HasCodec<T, C>) return payload_encoder<T>(std::move(codec));
    throw_invalid_table(table.name(), "", missing_codec);
}

} // namespace rowq::detail
