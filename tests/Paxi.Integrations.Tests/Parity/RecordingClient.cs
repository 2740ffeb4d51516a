using System.Collections;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Integrations.Tests.Parity;

/// <summary>Passes calls on to a client, and records which methods, commands and options they use.</summary>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives from it.")]
internal class RecordingClient : DispatchProxy
{
    private static readonly Type[] WithOptions =
    [
        typeof(WatchOptions), typeof(LockOptions),
        .. typeof(Command).Assembly.GetExportedTypes()
            .Where(static type => type.IsSubclassOf(typeof(Command)) && !type.IsAbstract),
    ];

    private readonly ConcurrentDictionary<string, bool> _used = [];
    private IPaxiClient _client = null!;

    /// <summary>The public methods, store commands and options that no call has used.</summary>
    public IEnumerable<string> Unused =>
        typeof(IPaxiClient).GetMethods().Select(static method => method.ToString()!)
            .Concat(WithOptions.Where(static type => type.IsSubclassOf(typeof(StoreCommand)))
                .Select(static type => type.Name))
            .Concat(WithOptions.SelectMany(OptionsOf).Select(NameOf))
            .Except(_used.Keys);

    public static RecordingClient Around(IPaxiClient client)
    {
        var recorder = (RecordingClient)Create<IPaxiClient, RecordingClient>();
        recorder._client = client;
        return recorder;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        _used[targetMethod!.ToString()!] = true;
        Record(args);
        return targetMethod.Invoke(_client, BindingFlags.DoNotWrapExceptions, binder: null, args, culture: null);
    }

    /// <summary>The properties that can be set, other than the parameters of a constructor.</summary>
    private static IEnumerable<PropertyInfo> OptionsOf(Type type) => type.GetProperties().Where(property =>
        property.CanWrite && !type.GetConstructors().SelectMany(static constructor => constructor.GetParameters())
            .Any(parameter => property.Name.Equals(parameter.Name, StringComparison.OrdinalIgnoreCase)));

    private static string NameOf(PropertyInfo option) => $"{option.DeclaringType!.Name}.{option.Name}";

    private static bool IsSet(object? value, Type type) =>
        value is not (null or "") && !value.Equals(type.IsValueType ? Activator.CreateInstance(type) : null);

    private void Record(object? argument)
    {
        if (argument is IEnumerable parts and not string)
        {
            foreach (var part in parts)
            {
                Record(part);
            }
        }
        else if (argument is not null && WithOptions.Contains(argument.GetType()))
        {
            _used[argument.GetType().Name] = true;
            foreach (var option in OptionsOf(argument.GetType())
                .Where(option => IsSet(option.GetValue(argument), option.PropertyType)))
            {
                _used[NameOf(option)] = true;
            }

            Record((argument as Conditional)?.Then);
            Record((argument as Conditional)?.Else);
        }
    }
}
