/* SPDX-License-Identifier: Apache-2.0 */
/* Wraps wabt 1.0.32, 1.0.36 and 1.0.42. Metering needs private members of Thread, so this file is
 * compiled with -fno-access-control.
 *
 * wabt continues after a trap inside an indirect call. Imports therefore never trap, and the call
 * depth is checked here before wabt's own limit can be reached. */
extern "C" {
#include "hsm-sim/module/interpreter.h"
}

#include <string.h>

#include <wabt/binary-reader.h>
#include <wabt/cast.h>
#include <wabt/interp/binary-reader-interp.h>
#include <wabt/interp/interp.h>

/* Wipes what wabt's vectors release. A memory or stack that grows would otherwise leave a copy of
 * the module's state on the heap. */
#pragma GCC diagnostic ignored "-Wsized-deallocation"
void operator delete(void *block, size_t size) noexcept
{
    if (block != nullptr) {
        explicit_bzero(block, size);
    }
    operator delete(block);
}

namespace {

namespace wi = wabt::interp;

constexpr uint32_t SLICE = 1000; /* instructions between checks of fuel and depth */

struct Machine {
    wi::Store store;
    wi::Thread thread{ store };
    wi::Instance::Ptr instance;
    wi::DefinedFunc::Ptr entry;
    wi::Memory::Ptr memory;
    std::vector<std::pair<wi::Global::Ptr, wi::Value>> globals;
    wi::Buffer image; /* the initial memory, up to its last byte that is not zero */
    size_t size = 0;
};

interpreter_options options;
wi::ModuleDesc description;
std::unique_ptr<Machine> machine;
std::string cause;
bool stopped;

const char *fail(const std::string &text)
{
    cause = text;
    return cause.c_str();
}

std::string letters(const wi::ValueTypes &types)
{
    std::string out;
    for (const wi::ValueType type : types) {
        out += type == wi::ValueType::I32 ? 'i' : type == wi::ValueType::I64 ? 'I' : '?';
    }
    return out;
}

std::string spell(const wi::FuncType &type)
{
    return letters(type.params) + ":" + letters(type.results);
}

wi::HostFunc::Callback callback(int import, bool wide)
{
    return [=](wi::Thread &, const wi::Values &in, wi::Values &out, wi::Trap::Ptr *) {
        uint32_t arguments[INTERPRETER_ARGUMENTS] = {};
        int64_t result = 0;
        for (size_t i = 0; i < in.size(); i++) {
            arguments[i] = in[i].Get<uint32_t>();
        }
        const interpreter_memory memory = { machine->memory->UnsafeData(), machine->memory->ByteSize() };
        stopped = stopped || !options.call(import, memory, arguments, &result);
        if (!out.empty()) {
            out[0] = wide ? wi::Value::Make(result) : wi::Value::Make(static_cast<int32_t>(result));
        }
        return wabt::Result::Ok;
    };
}

void remember_start(Machine &m)
{
    m.memory = m.store.UnsafeGet<wi::Memory>(m.instance->memories()[0]);
    m.size = m.memory->ByteSize();
    const uint8_t *data = m.memory->UnsafeData(), *end = data + m.size;
    while (end > data && end[-1] == 0) {
        end--;
    }
    m.image.assign(data, end);
    for (const wi::Ref ref : m.instance->globals()) {
        const auto global = m.store.UnsafeGet<wi::Global>(ref);
        m.globals.emplace_back(global, global->Get());
    }
}

const char *instantiate()
{
    auto m = std::make_unique<Machine>();
    wi::RefVec imports;
    wi::Trap::Ptr trap;
    for (const wi::ImportDesc &import : description.imports) {
        const auto *type = wabt::dyn_cast<wi::FuncType>(import.type.type.get());
        const int number = type != nullptr && import.type.module == "ringkeep" ? options.find(import.type.name.c_str(), spell(*type).c_str()) : -1;
        if (number < 0) {
            return fail("unknown import, or one of the wrong type: " + import.type.module + "." + import.type.name);
        }
        imports.push_back(wi::HostFunc::New(m->store, *type, callback(number, letters(type->results) == "I")).ref());
    }
    const auto module = wi::Module::New(m->store, description);
    m->instance = wi::Instance::Instantiate(m->store, module.ref(), imports, &trap);
    if (!m->instance) {
        return fail(trap ? trap->message() : "it cannot be instantiated");
    }
    for (size_t i = 0; i < description.exports.size(); i++) {
        if (description.exports[i].type.name == "rk_main") {
            (void)m->store.Get(m->instance->exports()[i], &m->entry);
        }
    }
    if (!m->entry || spell(m->entry->type()) != ":") {
        return "it does not export void rk_main(void)";
    }
    m->thread.frames_.reserve(options.depth + 2 * SLICE);
    m->thread.values_.shrink_to_fit(); /* each call wipes the entire capacity */
    m->thread.values_.reserve(1);
    remember_start(*m);
    machine = std::move(m);
    return nullptr;
}

const char *apply_limits()
{
    if (!description.starts.empty()) {
        return "it has a start function";
    }
    if (description.memories.size() != 1) {
        return "it must define one memory";
    }
    wabt::Limits &memory = description.memories[0].type.limits;
    if (memory.initial > options.pages) {
        return "its initial memory exceeds its limit: sign it with a larger --memory";
    }
    memory.max = memory.has_max ? std::min<uint64_t>(memory.max, options.pages) : options.pages;
    memory.has_max = true;
    for (const wi::TableDesc &table : description.tables) {
        if (table.type.limits.initial > options.table) {
            return "its function table is too large";
        }
    }
    for (const wi::FuncDesc &function : description.funcs) {
        if (!function.locals.empty() && function.locals.back().end > options.locals) {
            return "a function has too many local variables";
        }
    }
    return nullptr;
}

const char *execute(Machine &m, uint32_t fuel)
{
    wi::Trap::Ptr trap;
    stopped = false;
    wi::RunResult result = m.thread.PushCall(*m.entry, &trap);
    while (result == wi::RunResult::Ok && !trap && !stopped) {
        const uint32_t slice = std::min(fuel, SLICE);
        if (slice == 0) {
            return "out of fuel: it loops, or must be signed with more --fuel";
        }
        if (m.thread.frames_.size() > options.depth) {
            return "call stack exhausted";
        }
        fuel -= slice;
        result = m.thread.Run(static_cast<int>(slice), &trap);
    }
    return trap ? fail("trap: " + trap->message()) : nullptr;
}

/* wabt's defaults grow with each version, but all members must accept the same modules. With only
 * these features, tables and segments are constant, and no instruction copies a range. */
wabt::Features accepted_features()
{
    wabt::Features features;
#define WABT_FEATURE(name, ...) features.disable_##name();
#include <wabt/feature.def>
#undef WABT_FEATURE
    features.enable_mutable_globals();
    features.enable_sat_float_to_int();
    features.enable_sign_extension();
    return features;
}

} // namespace

const char *interpreter_load(const uint8_t *code, size_t size, const interpreter_options *given)
{
    wabt::ReadBinaryOptions reading;
    wabt::Errors errors;
    options = *given;
    reading.features = accepted_features();
    reading.fail_on_custom_section_error = false;
    if (wabt::Failed(wi::ReadBinaryInterp("module", code, size, reading, &errors, &description))) {
        return fail("not WebAssembly 1.0 (compile with -mcpu=mvp): " + (errors.empty() ? "" : errors[0].message));
    }
    const char *why = apply_limits();
    return why != nullptr ? why : instantiate();
}

const char *interpreter_run(uint32_t fuel)
{
    const char *why = machine ? nullptr : instantiate();
    if (why != nullptr) {
        return why;
    }
    Machine &m = *machine;
    why = execute(m, fuel);
    uint8_t *data = m.memory->UnsafeData();
    std::fill(std::copy(m.image.begin(), m.image.end(), data), data + m.memory->ByteSize(), 0);
    explicit_bzero(m.thread.values_.data(), m.thread.values_.capacity() * sizeof(wi::Value));
    for (auto &[global, value] : m.globals) {
        global->UnsafeSet(value);
    }
    if (why != nullptr || stopped || m.memory->ByteSize() != m.size) {
        machine.reset();
    }
    return why;
}
