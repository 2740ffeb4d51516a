using System.Collections;
using System.Collections.Concurrent;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Wire;

/// <summary>
/// A codec that is built by reflection, so that a protocol's author writes no serialization code. It writes a record's
/// fields in the order of their declaration. The bytes name no types, a type cannot contain itself, and
/// <see cref="WireReader"/> checks every length, so malformed input can cause neither deep recursion nor a large
/// allocation. Unlike Hyperion, it reads batches and byte strings without copying them.
/// </summary>
/// <param name="Write">Writes a value.</param>
/// <param name="Read">Reads a value, or throws <see cref="WireFormatException"/>.</param>
/// <param name="SizeOf">An upper bound for the bytes of a value.</param>
internal sealed record PlainCodec(Action<object?, WireWriter> Write, PlainCodec.Reader Read, Func<object?, int> SizeOf)
{
    /// <summary>The longest varint of a 64-bit number.</summary>
    private const int MaxNumberBytes = 10;

    private static readonly ConcurrentDictionary<Type, PlainCodec> s_codecs = new();

    private static readonly Dictionary<Type, PlainCodec> s_leaves = new()
    {
        [typeof(bool)] = Leaf<bool>(static (x, to) => to.Bool(x), static (ref from) => from.Bool()),
        [typeof(ulong)] = Leaf<ulong>(static (x, to) => to.VarUInt(x), static (ref from) => from.VarUInt()),
        [typeof(double)] = Leaf<double>(
            static (x, to) => to.UInt64(BitConverter.DoubleToUInt64Bits(x)),
            static (ref from) => BitConverter.UInt64BitsToDouble(from.UInt64())),
        [typeof(ReplicaId)] = Leaf<ReplicaId>(static (x, to) => to.Replica(x), static (ref from) => from.Replica()),
        [typeof(Ballot)] = Leaf<Ballot>(static (x, to) => to.Ballot(x), static (ref from) => from.Ballot()),
        [typeof(string)] = Leaf<string>(
            static (x, to) => to.Text(x), static (ref from) => from.Text(), Encoding.UTF8.GetByteCount),
        [typeof(byte[])] = Leaf<byte[]>(
            static (x, to) => to.Bytes(x), static (ref from) => from.Bytes().ToArray(), static x => x.Length),
        [typeof(ReadOnlyMemory<byte>)] = Leaf<ReadOnlyMemory<byte>>(
            static (x, to) => to.Bytes(x.Span), static (ref from) => from.Bytes(), static x => x.Length),
        [typeof(ObjectKey)] = Leaf<ObjectKey>(
            static (x, to) => to.Bytes(x.Span),
            static (ref from) => new ObjectKey(from.Bytes().Span),
            static x => x.Length),
        [typeof(Batch)] = Leaf<Batch>(
            BatchWire.WriteBatch, static (ref from) => BatchWire.ReadBatch(ref from), static x => x.Payload.Length),
    };

    public delegate object? Reader(ref WireReader reader);

    /// <exception cref="ArgumentException">The type, or one inside it, is not plain data.</exception>
    public static PlainCodec For(Type type) =>
        s_codecs.GetOrAdd(type, static type => Create(type, null, type.Name, []));

    public byte[] ToBytes(object value)
    {
        var writer = new WireWriter(SizeOf(value));
        Write(value, writer);
        return writer.ToArray();
    }

    /// <exception cref="WireFormatException">The bytes are not exactly one value.</exception>
    public object FromBytes(ReadOnlyMemory<byte> bytes)
    {
        var reader = new WireReader(bytes);
        var value = Read(ref reader)!;
        return reader.End ? value : throw new WireFormatException($"{reader.Remaining} bytes follow the last field");
    }

    private static PlainCodec Leaf<T>(Action<T, WireWriter> write, Reader read, Func<T, int>? length = null) => new(
        (value, writer) => write((T)value!, writer), read, value => MaxNumberBytes + (length?.Invoke((T)value!) ?? 0));

    /// <param name="declared">The nullable annotations of the field or element; null for the outermost type.</param>
    /// <param name="outer">The records that contain this value.</param>
    private static PlainCodec Create(Type type, NullabilityInfo? declared, string path, Type[] outer)
    {
        if (Nullable.GetUnderlyingType(type) is { } inner)
        {
            return Optional(Create(inner, null, path, outer));
        }

        var codec = s_leaves.GetValueOrDefault(type) ?? Derive(type, declared, path, outer);
        if (type.IsValueType || declared is null)
        {
            return codec;
        }

        return declared.ReadState == NullabilityState.NotNull ? Required(codec, path) : Optional(codec);
    }

    private static PlainCodec Derive(Type type, NullabilityInfo? declared, string path, Type[] outer)
    {
        if (Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.Int64)
        {
            return Integer(type);
        }

        return ControlMessageTypes.ElementOf(type) is { } element
            ? List(type, element, declared, path, outer)
            : Record(type, path, outer);
    }

    private static PlainCodec Optional(PlainCodec codec) => new(
        (value, writer) =>
        {
            writer.Bool(value is not null);
            if (value is not null)
            {
                codec.Write(value, writer);
            }
        },
        (ref reader) => reader.Bool() ? codec.Read(ref reader) : null,
        value => 1 + (value is null ? 0 : codec.SizeOf(value)));

    private static PlainCodec Required(PlainCodec codec, string path) => codec with
    {
        SizeOf = value => codec.SizeOf(
            value ?? throw new ArgumentException($"{path} is null. Give it a value, or declare it as nullable.")),
    };

    /// <summary>Integers and enums, in zigzag form, so that small negative numbers are short too.</summary>
    private static PlainCodec Integer(Type type)
    {
        var storage = type.IsEnum ? Enum.GetUnderlyingType(type) : type;
        return new(
            static (value, writer) =>
            {
                var number = Convert.ToInt64(value, CultureInfo.InvariantCulture);
                writer.VarUInt((ulong)((number << 1) ^ (number >> 63)));
            },
            (ref reader) =>
            {
                var bits = reader.VarUInt();
                var number = (long)(bits >> 1) ^ -(long)(bits & 1);
                try
                {
                    var value = Convert.ChangeType(number, storage, CultureInfo.InvariantCulture);
                    return type.IsEnum ? Enum.ToObject(type, value) : value;
                }
                catch (OverflowException)
                {
                    throw new WireFormatException($"{number} is out of range for {type.Name}");
                }
            },
            static _ => MaxNumberBytes);
    }

    private static PlainCodec List(Type type, Type element, NullabilityInfo? declared, string path, Type[] outer)
    {
        var codec = Create(element, declared?.ElementType ?? declared?.GenericTypeArguments[0], $"{path}[]", outer);
        var arrayType = element.MakeArrayType();
        return new(
            (value, writer) =>
            {
                var items = ((IEnumerable)value!).Cast<object?>().ToList();
                writer.VarInt(items.Count);
                items.ForEach(item => codec.Write(item, writer));
            },
            (ref reader) =>
            {
                var items = Array.CreateInstanceFromArrayType(arrayType, reader.Count());
                for (var index = 0; index < items.Length; index++)
                {
                    items.SetValue(codec.Read(ref reader), index);
                }

                return type.IsInstanceOfType(items) ? items : Activator.CreateInstance(type, [items]);
            },
            value => MaxNumberBytes + ((IEnumerable)value!).Cast<object?>().Sum(codec.SizeOf));
    }

    private static PlainCodec Record(Type type, string path, Type[] outer)
    {
        if (outer.Contains(type))
        {
            throw new ArgumentException($"{path}: {type.Name} contains itself. Use a list instead.");
        }

        if (!type.IsSealed || type.IsPrimitive || type.IsEnum || type.IsAssignableTo(typeof(IEnumerable))
            || type.IsAssignableTo(typeof(Delegate)))
        {
            throw new ArgumentException($"{path}: {type.Name} is not plain data. Use integers, double, bool, string, "
                + "bytes, enums, ReplicaId, Ballot, ObjectKey, Batch, and sealed records, arrays and lists of these.");
        }

        var annotations = new NullabilityInfoContext();
        var fields = FieldsOf(type).Select(field => (Field: field, Codec: Create(
            field.FieldType, annotations.Create(field), $"{path}.{NameOf(field)}", [.. outer, type]))).ToArray();

        // Every element of a list takes at least one byte, which bounds the count that a reader accepts.
        var isPadded = fields.Length == 0;
        return new(
            (value, writer) =>
            {
                writer.Raw(isPadded ? [0] : []);
                foreach (var (field, codec) in fields)
                {
                    codec.Write(field.GetValue(value), writer);
                }
            },
            (ref reader) =>
            {
                reader.Raw(isPadded ? 1 : 0);
                var value = RuntimeHelpers.GetUninitializedObject(type);
                foreach (var (field, codec) in fields)
                {
                    field.SetValue(value, codec.Read(ref reader));
                }

                return value;
            },
            value => 1 + fields.Sum(each => each.Codec.SizeOf(each.Field.GetValue(value))));
    }

    /// <summary>Those of base types come first. Fields marked <c>[NonSerialized]</c> are left out.</summary>
    private static IEnumerable<FieldInfo> FieldsOf(Type? type) => type is null ? [] : FieldsOf(type.BaseType).Concat(
        type.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly)
            .Where(static field => !field.IsDefined(typeof(NonSerializedAttribute)))
            .OrderBy(static field => field.MetadataToken));

    /// <summary>The compiler names the field of a property <c>&lt;Name&gt;k__BackingField</c>.</summary>
    private static string NameOf(FieldInfo field) => field.Name.TrimStart('<').Split('>')[0];
}
