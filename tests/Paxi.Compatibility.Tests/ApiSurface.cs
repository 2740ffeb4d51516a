using System.Reflection;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Paxi.Actors.Wire;

namespace Paxi.Compatibility.Tests;

/// <summary>
/// What a program can use of an assembly, as text: a line for each type, and below it an indented one for each member.
/// </summary>
internal static class ApiSurface
{
    private const BindingFlags All =
        BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Static | BindingFlags.Instance;

    /// <summary>Members that the compiler gives to every record.</summary>
    private static readonly string[] OfRecords = ["EqualityContract", "PrintMembers", "<Clone>$"];

    /// <param name="inherited">Whether members count that a base class has: they can be used, but are not the type's
    /// own promise.</param>
    public static SortedDictionary<string, SortedSet<string>> Of(Assembly assembly, bool inherited = false)
    {
        var surface = new SortedDictionary<string, SortedSet<string>>(StringComparer.Ordinal);
        // A type that moved to another assembly and is forwarded there is found by who was compiled before.
        var main = assembly.EntryPoint?.DeclaringType;
        var hidden = WireFormat(assembly);
        foreach (var type in assembly.GetExportedTypes().Concat(assembly.GetForwardedTypes())
            .Where(type => type.IsVisible && !hidden.Contains(type) && type != main))
        {
            surface[Heading(type)] = new SortedSet<string>(Members(type, inherited), StringComparer.Ordinal);
        }

        return surface;
    }

    /// <summary>
    /// What travels only between the replicas and roles of a protocol that is here already: its messages, what they are
    /// made of, and the names of those roles. The kernel's own messages are another matter: protocols of others are
    /// written with them.
    /// </summary>
    private static HashSet<Type> WireFormat(Assembly assembly)
    {
        var found = new HashSet<Type>();
        if (assembly.GetName().Name != "Paxi.Protocols")
        {
            return found;
        }

        var next = new Queue<Type>(
            assembly.GetExportedTypes().Where(static type => IsMessage(type) || IsListOfRoles(type)));
        while (next.TryDequeue(out var type))
        {
            if (type.Assembly == assembly && found.Add(type))
            {
                foreach (var part in type.GetProperties().SelectMany(static property => Parts(property.PropertyType)))
                {
                    next.Enqueue(part);
                }
            }
        }

        return found;
    }

    private static bool IsMessage(Type type) => typeof(IWireMessage).IsAssignableFrom(type)
        || typeof(IColdMessage).IsAssignableFrom(type)
        || typeof(INoSerializationVerificationNeeded).IsAssignableFrom(type);

    private static bool IsListOfRoles(Type type) =>
        type is { IsAbstract: true, IsSealed: true } && type.Name.EndsWith("Roles", StringComparison.Ordinal);

    /// <summary>The type, and those that it is an array or a collection of.</summary>
    private static IEnumerable<Type> Parts(Type type) =>
        (type.HasElementType ? Parts(type.GetElementType()!) : type.GetGenericArguments().SelectMany(Parts))
            .Append(type);

    private static string Heading(Type type)
    {
        var isRecord = type.GetMethod("PrintMembers", All | BindingFlags.DeclaredOnly) is not null;
        var readOnly = type.IsDefined(typeof(IsReadOnlyAttribute)) ? "readonly " : "";
        var kind = type.IsEnum ? "enum"
            : typeof(Delegate).IsAssignableFrom(type) ? "delegate"
            : type.IsInterface ? "interface"
            : type.IsValueType ? $"{readOnly}{(type.IsByRefLike ? "ref " : "")}struct"
            : (type.IsAbstract ? type.IsSealed ? "static " : "abstract " : IsClosed(type) ? "sealed " : "") + "class";
        var parents = new List<string>();
        if (!type.IsEnum && !type.IsValueType)
        {
            for (var parent = type.BaseType; parent is not null && parent != typeof(object); parent = parent.BaseType)
            {
                parents.Add(TypeText.Of(parent));
            }
        }

        if (!type.IsEnum)
        {
            parents.AddRange(type.GetInterfaces().Where(static one => one.IsVisible).Select(TypeText.Of)
                .Order(StringComparer.Ordinal));
        }

        var name = type.Namespace is null ? TypeText.Of(type) : $"{type.Namespace}.{TypeText.Of(type)}";
        var end = parents.Count > 0 && kind != "delegate" ? $" : {string.Join(", ", parents)}" : "";
        return $"{(isRecord ? "record " : "")}{kind} {name}{end}{TypeText.Constraints(type.GetGenericArguments())}";
    }

    /// <summary>Whether nobody else can derive from it.</summary>
    private static bool IsClosed(Type type) =>
        type.IsSealed || !type.GetConstructors(All).Any(static one => IsOpen(one));

    private static IEnumerable<string> Members(Type type, bool inherited)
    {
        if (type.IsEnum)
        {
            return type.GetFields(BindingFlags.Public | BindingFlags.Static)
                .Select(static one => $"{one.Name} = {one.GetRawConstantValue()}");
        }

        if (typeof(Delegate).IsAssignableFrom(type))
        {
            return [Method(type.GetMethod("Invoke")!)];
        }

        // Whoever implements an interface implements those that it extends.
        var sources = type.IsInterface ? type.GetInterfaces().Prepend(type) : [type];
        var flags = inherited ? All | BindingFlags.FlattenHierarchy : All | BindingFlags.DeclaredOnly;
        return sources.Select(one => one.GetMembers(flags))
            .SelectMany(static members => members.Where(member => !IsHidden(member, members)))
            .Select(Member).OfType<string>();
    }

    /// <summary>Reflection also lists a virtual method that a derived type hides with <c>new</c>.</summary>
    private static bool IsHidden(MemberInfo member, MemberInfo[] members) =>
        member is MethodInfo method && members.OfType<MethodInfo>().Any(other =>
            other.Name == method.Name && IsOpen(other) && !IsOverride(other)
            && other.DeclaringType!.IsSubclassOf(method.DeclaringType!)
            && other.GetParameters().Select(static one => one.ParameterType)
                .SequenceEqual(method.GetParameters().Select(static one => one.ParameterType)));

    private static string? Member(MemberInfo member) => member switch
    {
        _ when OfRecords.Contains(member.Name) => null,
        ConstructorInfo { IsStatic: false } constructor when IsOpen(constructor) =>
            $"{Access(constructor)}new({Parameters(constructor)})",
        MethodInfo method when IsOpen(method) && !IsOverride(method)
            && (!method.IsSpecialName || method.Name.StartsWith("op_", StringComparison.Ordinal)) =>
            Method(method),
        PropertyInfo property => Property(property),
        EventInfo { AddMethod: { } add } added when IsOpen(add) =>
            $"{Modifiers(add)}event {TypeText.Of(added.EventHandlerType!)} {added.Name}",
        FieldInfo field when field.IsPublic || field.IsFamily || field.IsFamilyOrAssembly => Field(field),
        _ => null,
    };

    private static string Method(MethodInfo method)
    {
        var generic = method.IsGenericMethod
            ? $"<{string.Join(", ", method.GetGenericArguments().Select(TypeText.Of))}>" : "";
        var constraints = TypeText.Constraints(method.GetGenericArguments());
        var name = $"{TypeText.Of(method.ReturnType)} {method.Name}{generic}";
        return $"{Modifiers(method)}{name}({Parameters(method)}){constraints}";
    }

    private static string? Property(PropertyInfo property)
    {
        var getter = property.GetMethod is { } get && IsOpen(get) ? get : null;
        var setter = property.SetMethod is { } set && IsOpen(set) ? set : null;
        if ((getter ?? setter) is not { } first || IsOverride(first))
        {
            return null;
        }

        var isInit = setter?.ReturnParameter.GetRequiredCustomModifiers().Contains(typeof(IsExternalInit)) == true;
        var required = IsRequired(property) ? "required " : "";
        var index = property.GetIndexParameters() is { Length: > 0 } keys
            ? $"[{string.Join(", ", keys.Select(TypeText.Of))}]" : "";
        var accessors = $"{(getter is null ? "" : "get; ")}{(setter is null ? "" : isInit ? "init; " : "set; ")}";
        var name = $"{TypeText.Of(property.PropertyType)} {property.Name}{index}";
        return $"{required}{Modifiers(first)}{name} {{ {accessors}}}";
    }

    /// <summary>By its name: a library that is referenced here has an attribute of its own of this name.</summary>
    private static bool IsRequired(PropertyInfo property) =>
        property.CustomAttributes
            .Any(static one => one.AttributeType.FullName == "System.Runtime.CompilerServices.RequiredMemberAttribute");

    private static string Field(FieldInfo field)
    {
        var access = field.IsPublic ? "" : "protected ";
        var name = $"{TypeText.Of(field.FieldType)} {field.Name}";
        return field.IsLiteral
            ? $"{access}const {name} = {TypeText.Constant(field.GetRawConstantValue(), field.FieldType)}"
            : $"{access}{(field.IsStatic ? "static " : "")}{(field.IsInitOnly ? "readonly " : "")}{name}";
    }

    private static string Parameters(MethodBase method) =>
        (method.IsDefined(typeof(ExtensionAttribute)) ? "this " : "")
            + string.Join(", ", method.GetParameters().Select(TypeText.Of));

    private static bool IsOpen(MethodBase method) => method.IsPublic || method.IsFamily || method.IsFamilyOrAssembly;

    /// <summary>It is called through the member that it overrides, which stands with its own type.</summary>
    /// <remarks>It compares types, because an inherited method never equals its own base definition.</remarks>
    private static bool IsOverride(MethodInfo method) =>
        method.IsVirtual && method.GetBaseDefinition().DeclaringType != method.DeclaringType;

    private static string Access(MethodBase method) => method.IsPublic ? "" : "protected ";

    private static string Modifiers(MethodInfo method)
    {
        var isOpen = method.IsVirtual && !method.IsFinal && !method.DeclaringType!.IsSealed;
        var kind = method.IsAbstract ? "abstract " : isOpen ? "virtual " : "";
        return Access(method) + (method.IsStatic ? "static " : "") + kind;
    }
}
