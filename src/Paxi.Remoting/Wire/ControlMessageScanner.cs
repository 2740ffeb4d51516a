using System.Text;

namespace Paxi.Actors.Wire;

/// <summary>
/// Validates Hyperion's bytes against the shapes of the allowed types, without creating any object. Hyperion trusts
/// every length and type number, so forged bytes could make it allocate or recurse until the process dies. Bytes that
/// pass this check cannot.
/// <code>
/// value  := 0                                   null
///         | manifest u8, primitive              what HyperionPrimitive lists
///         | 9, length i32, byte{length}         byte array
///         | 252, manifest u8, count i32, primitive{count}
///         | 254, number u16, body               object by its number, or list by its place among the names before
///         | 255, length i32, name, body         list by its name
/// body   := field{…} of an object, each a primitive or a value   |   count i32, value{count} of a list
/// </code>
/// </summary>
internal sealed class ControlMessageScanner
{
    private const int MaxDepth = 16;
    private const byte ByteArrayManifest = 9;
    private const byte PrimitiveArrayManifest = 252;
    private const byte NumberManifest = 254;
    private const byte NameManifest = 255;

    private readonly Shape[] _objects;
    private readonly Dictionary<string, Type> _lists;

    /// <param name="objects">The allowed object types, indexed by their number on the wire.</param>
    /// <param name="lists">The allowed list types, by their name on the wire.</param>
    public ControlMessageScanner(IReadOnlyList<Type> objects, Dictionary<string, Type> lists)
    {
        _objects =
        [
            .. objects.Select(
                type => new Shape(type, [.. ControlMessageTypes.FieldsOf(type).Select(field => field.FieldType)])),
        ];
        _lists = lists;
    }

    /// <returns>The type names in the bytes, in their order.</returns>
    /// <exception cref="WireFormatException">The bytes are not an object of an allowed type.</exception>
    public List<ListName> Check(ReadOnlyMemory<byte> bytes)
    {
        if (bytes.Length > HyperionCodec.MaxBytes)
        {
            throw new WireFormatException(
                $"a control-plane message of {bytes.Length} bytes; the limit is {HyperionCodec.MaxBytes}");
        }

        var reader = new WireReader(bytes);
        List<ListName> named = [];
        Value(ref reader, typeof(object), named, 0);
        if (!reader.End)
        {
            throw new WireFormatException($"{reader.Remaining} bytes too many after a control-plane message");
        }

        return named;
    }

    private void Value(ref WireReader reader, Type declared, List<ListName> named, int depth)
    {
        if (depth > MaxDepth)
        {
            throw new WireFormatException("a control-plane message is nested too deep");
        }

        switch (reader.Byte())
        {
            case 0 when depth > 0 && (!declared.IsValueType || Nullable.GetUnderlyingType(declared) is not null):
                break;
            case ByteArrayManifest:
                Require(declared, typeof(byte[]));
                reader.Raw(Length(ref reader));
                break;
            case PrimitiveArrayManifest:
                PrimitiveArray(ref reader, declared);
                break;
            case NumberManifest:
                Numbered(ref reader, declared, named, depth);
                break;
            case NameManifest:
                var before = reader.Remaining;
                var list = ByName(ref reader);
                named.Add(new ListName(list, ^before..^reader.Remaining));
                List(ref reader, list, declared, named, depth);
                break;
            case var manifest when HyperionPrimitive.TryFind(manifest, out var type, out var size):
                Require(declared, type);
                Primitive(ref reader, size);
                break;
            case var other:
                throw new WireFormatException($"a control-plane message with the unknown mark {other}");
        }
    }

    private void Numbered(ref WireReader reader, Type declared, List<ListName> named, int depth)
    {
        var number = reader.Byte() | (reader.Byte() << 8);
        if (number < _objects.Length)
        {
            Object(ref reader, _objects[number], declared, named, depth);
        }
        else if (number - _objects.Length < named.Count)
        {
            List(ref reader, named[number - _objects.Length].Type, declared, named, depth);
        }
        else
        {
            throw new WireFormatException(
                $"a control-plane message with the type number {number}, which is not allowed");
        }
    }

    private void Object(ref WireReader reader, Shape shape, Type declared, List<ListName> named, int depth)
    {
        Require(declared, shape.Type);
        foreach (var field in shape.Fields)
        {
            if (HyperionPrimitive.Is(field))
            {
                Primitive(ref reader, HyperionPrimitive.SizeOf(field));
            }
            else
            {
                Value(ref reader, field, named, depth + 1);
            }
        }
    }

    private void List(ref WireReader reader, Type list, Type declared, List<ListName> named, int depth)
    {
        Require(declared, list);
        var element = ControlMessageTypes.ElementOf(list)!;
        for (var left = Length(ref reader); left > 0; left--)
        {
            Value(ref reader, element, named, depth + 1);
        }
    }

    private static void PrimitiveArray(ref WireReader reader, Type declared)
    {
        if (!HyperionPrimitive.TryFind(reader.Byte(), out var element, out var size))
        {
            throw new WireFormatException("an array whose elements are neither numbers nor strings");
        }

        Require(declared, element.MakeArrayType());
        for (var left = Length(ref reader, Math.Max(size, 1)); left > 0; left--)
        {
            Primitive(ref reader, size);
        }
    }

    private static void Primitive(ref WireReader reader, int size)
    {
        if (size != HyperionPrimitive.Variable)
        {
            reader.Raw(size);
            return;
        }

        // A string's first byte is 0 for null, its length plus 1 (up to 253 bytes), or 255 before a 32-bit length.
        switch (reader.Byte())
        {
            case 0:
                break;
            case 255:
                reader.Raw(Length(ref reader));
                break;
            case var shorter:
                reader.Raw(shorter - 1);
                break;
        }
    }

    private Type ByName(ref WireReader reader)
    {
        var name = Encoding.UTF8.GetString(reader.Raw(Length(ref reader)).Span);
        return _lists.TryGetValue(name, out var type)
            ? type
            : throw new WireFormatException($"type '{Truncate(name)}' is not allowed");
    }

    /// <summary>Reads a count (i32), and checks that so many items fit into the remaining bytes.</summary>
    private static int Length(ref WireReader reader, int bytesEach = 1)
    {
        var length = reader.UInt32();
        return length <= reader.Remaining / bytesEach
            ? (int)length
            : throw new WireFormatException($"a length of {length} with {reader.Remaining} bytes left");
    }

    private static void Require(Type declared, Type actual)
    {
        if (!declared.IsAssignableFrom(actual) && Nullable.GetUnderlyingType(declared) != actual)
        {
            throw new WireFormatException($"a {actual.Name} in the place of a {declared.Name}");
        }
    }

    private static string Truncate(string name) => name.Length <= 80 ? name : name[..80];

    /// <param name="Place">The bytes of the name, including its length.</param>
    public readonly record struct ListName(Type Type, Range Place);

    private sealed record Shape(Type Type, Type[] Fields);
}
