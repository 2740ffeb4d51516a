using System.Reflection;
using System.Runtime.InteropServices;
using System.Runtime.Loader;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;

namespace Paxi.Node.Common;

/// <summary>
/// Loads the protocols of an assembly. It goes into the default load context, where Akka and the serializers find types
/// by name. So it shares every assembly that this program has, and only its other dependencies come from its folder.
/// </summary>
internal static class ProtocolFile
{
    /// <summary>Creates each public class that implements <see cref="IProtocol"/> and needs no arguments.</summary>
    /// <exception cref="ConfigurationException">The file cannot be loaded, or has no protocol.</exception>
    public static IReadOnlyList<IProtocol> Load(string path)
    {
        if (!File.Exists(path))
        {
            throw Error(path, "there is no such file; build the project, and name the DLL in its bin folder");
        }

        try
        {
            var assembly = LoadAssembly(Path.GetFullPath(path));
            AssemblyReferences.Resolve(assembly);
            IProtocol[] protocols = [.. assembly.GetExportedTypes().Select(Create).OfType<IProtocol>()];
            return protocols.Length > 0 ? protocols : throw Error(path,
                $"it has no protocol, which is a public class that implements {nameof(IProtocol)} and has a public "
                + "constructor without parameters");
        }
        catch (Exception fault) when (Explain(path, fault) is { } explanation)
        {
            throw Error(path, explanation);
        }
    }

    public static ConfigurationException Error(string path, string problem) =>
        new($"--protocol {path}: {problem.ReplaceLineEndings(" ")}");

    private static string? Explain(string path, Exception fault) => fault switch
    {
        BadImageFormatException => "it is not a .NET assembly that can run; name the DLL in the project's bin folder",
        FileNotFoundException { FileName: { } name } =>
            $"it needs {name}, which is not in its folder; build it with <EnableDynamicLoading>true"
            + "</EnableDynamicLoading>, which copies the dependencies there",
        TypeLoadException or MissingMemberException or FileLoadException =>
            $"{fault.Message.Trim()} {AssemblyReferences.DescribeVersions(path)}",
        TargetInvocationException { InnerException: { } cause } =>
            $"the constructor of a protocol threw {cause.GetType().Name}: {cause.Message}",
        IOException or UnauthorizedAccessException or InvalidOperationException => fault.Message,
        _ => null,
    };

    private static Assembly LoadAssembly(string path)
    {
        var context = AssemblyLoadContext.Default;
        var assembly = context.LoadFromAssemblyPath(path);
        var dependencies = new AssemblyDependencyResolver(path);
        context.Resolving += (_, name) =>
            dependencies.ResolveAssemblyToPath(name) is { } found ? context.LoadFromAssemblyPath(found) : null;
        context.ResolvingUnmanagedDll += (_, name) =>
            dependencies.ResolveUnmanagedDllToPath(name) is { } found ? NativeLibrary.Load(found) : 0;
        return assembly;
    }

    private static IProtocol? Create(Type type)
    {
        if (!type.IsAssignableTo(typeof(IProtocol)) || type.IsAbstract || type.ContainsGenericParameters)
        {
            return null;
        }

        var constructor = type.GetConstructors()
            .Where(static each => each.GetParameters().All(static parameter => parameter.HasDefaultValue))
            .MinBy(static each => each.GetParameters().Length);
        return (IProtocol?)constructor?.Invoke([.. constructor.GetParameters().Select(static _ => Type.Missing)]);
    }
}
