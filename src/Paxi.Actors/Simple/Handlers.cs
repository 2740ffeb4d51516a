using System.Collections.Concurrent;
using System.Reflection;

namespace Paxi.Actors.Simple;

/// <summary>The message handlers of a <see cref="SimpleReplica"/> (methods named <c>On</c>), by type.</summary>
internal sealed class Handlers
{
    private const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public
        | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, Handlers> s_byReplica = new();

    private readonly Dictionary<Type, MethodInvoker> _byMessage = [];

    private Handlers(Type replica)
    {
        for (var level = replica; level is not null; level = level.BaseType)
        {
            foreach (var method in level.GetMethods(Declared).Where(static method => method.Name == "On"))
            {
                if (method.GetParameters() is not [{ ParameterType: { IsSealed: true } message }]
                    || method.ReturnType != typeof(void))
                {
                    throw new ArgumentException($"{level.Name} has the method '{method}', which is not a handler. "
                        + "A handler returns void and has one parameter, whose type is a sealed record.");
                }

                _byMessage.TryAdd(message, MethodInvoker.Create(method));
            }
        }
    }

    /// <summary>The handled types that are sent between replicas, ordered by name.</summary>
    public IEnumerable<Type> Messages => _byMessage.Keys
        .Where(static type => type.IsAssignableTo(typeof(Message)))
        .OrderBy(static type => type.FullName, StringComparer.Ordinal);

    /// <exception cref="ArgumentException">A method named <c>On</c> does not have the form of a handler.</exception>
    public static Handlers Of(Type replica) => s_byReplica.GetOrAdd(replica, static type => new Handlers(type));

    public MethodInvoker? Find(object message) => _byMessage.GetValueOrDefault(message.GetType());
}
